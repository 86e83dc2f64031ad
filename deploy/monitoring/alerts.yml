# SPDX-License-Identifier: Apache-2.0
# Generated from the metric.def tables by deploy/monitoring/make.py.
# The members are scraped as the job "ringkeep", and the gateways as "ringkeep-gateway".
groups:
  - name: ringkeep
    rules:
      - alert: RingkeepDown
        expr: up{job="ringkeep"} < 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The member does not respond"
          runbook: troubleshooting.md#ringkeepdown
      - alert: RingkeepNoMajority
        expr: ringkeep_voters_spare < 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The majority is lost, so writes have stopped"
          runbook: troubleshooting.md#ringkeepnomajority
      - alert: RingkeepNoLeader
        expr: ringkeep_raft_has_leader < 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The member has no leader"
          runbook: troubleshooting.md#ringkeepnoleader
      - alert: RingkeepSealed
        expr: ringkeep_authorized < 1
        for: 120s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The member is sealed and serves no clients"
          runbook: troubleshooting.md#ringkeepsealed
      - alert: RingkeepCoreSilent
        expr: ringkeep_core_answering < 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The core does not respond"
          runbook: troubleshooting.md#ringkeepcoresilent
      - alert: RingkeepTampered
        expr: ringkeep_tampered > 0
        for: 0s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The member is locked by a tamper event, in transport or decommissioned"
          runbook: troubleshooting.md#ringkeeptampered
      - alert: RingkeepZeroized
        expr: ringkeep_core_zeroized > 0
        for: 0s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: Wrong passwords have zeroized the core"
          runbook: troubleshooting.md#ringkeepzeroized
      - alert: RingkeepCoreUnfit
        expr: ringkeep_core_fit < 1
        for: 90s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The core failed its self-test"
          runbook: troubleshooting.md#ringkeepcoreunfit
      - alert: RingkeepRestarting
        expr: ringkeep_process_restarting > 0
        for: 0s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: A process of the member keeps restarting"
          runbook: troubleshooting.md#ringkeeprestarting
      - alert: RingkeepDiskFull
        expr: ringkeep_disk_shortage > 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The disk is full and the member refuses log entries"
          runbook: troubleshooting.md#ringkeepdiskfull
      - alert: RingkeepAuditFull
        expr: ringkeep_audit_full_percent > 90
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The audit log is nearly full and will soon block changes"
          runbook: troubleshooting.md#ringkeepauditfull
      - alert: RingkeepInDoubt
        expr: ringkeep_state_in_doubt > 0
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: Members have diverged and no majority agrees on one state"
          runbook: troubleshooting.md#ringkeepindoubt
      - alert: RingkeepMemberDuplicate
        expr: ringkeep_member_duplicate > 0
        for: 0s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: A copy runs beside the original member ({{ $labels.member }})"
          runbook: troubleshooting.md#ringkeepmemberduplicate
      - alert: RingkeepGatewayDown
        expr: up{job="ringkeep-gateway"} < 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The gateway does not answer"
          runbook: troubleshooting.md#ringkeepgatewaydown
      - alert: RingkeepGatewayMountDown
        expr: ringkeep_gateway_mount_up < 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: A mount has lost its login, its keyring or the cluster"
          runbook: troubleshooting.md#ringkeepgatewaymountdown
      - alert: RingkeepGatewayUnhealthy
        expr: ringkeep_gateway_healthy < 1
        for: 120s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The gateway's strict health check fails"
          runbook: troubleshooting.md#ringkeepgatewayunhealthy
      - alert: RingkeepNotReady
        expr: ringkeep_ready < 1
        for: 300s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member is not serving clients"
          runbook: troubleshooting.md#ringkeepnotready
      - alert: RingkeepMemberSilent
        expr: ringkeep_members_silent > 0
        for: 300s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Another member is unreachable"
          runbook: troubleshooting.md#ringkeepmembersilent
      - alert: RingkeepMemberBlocked
        expr: ringkeep_member_blocked_peers > 0
        for: 60s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A port of a running member is blocked ({{ $labels.member }})"
          runbook: troubleshooting.md#ringkeepmemberblocked
      - alert: RingkeepMemberRestarting
        expr: ringkeep_members_restarting > 0
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A process of another member keeps restarting"
          runbook: troubleshooting.md#ringkeepmemberrestarting
      - alert: RingkeepProtectionLapsed
        expr: ringkeep_protections_lapsed > 0
        for: 900s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A member differs from the rest, or a protection has lapsed"
          runbook: troubleshooting.md#ringkeepprotectionlapsed
      - alert: RingkeepNoSpare
        expr: ringkeep_voters_spare < 1
        for: 900s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: One more voter failure will stop writes"
          runbook: troubleshooting.md#ringkeepnospare
      - alert: RingkeepDiskLow
        expr: ringkeep_disk_shortage > 0
        for: 300s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The disk is nearly full"
          runbook: troubleshooting.md#ringkeepdisklow
      - alert: RingkeepAuditFills
        expr: ringkeep_audit_full_percent > 75
        for: 60s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The audit log is filling up because it is not being exported"
          runbook: troubleshooting.md#ringkeepauditfills
      - alert: RingkeepStateDamaged
        expr: ringkeep_state_damaged > 0
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member's copy of the state is damaged"
          runbook: troubleshooting.md#ringkeepstatedamaged
      - alert: RingkeepRepaired
        expr: ringkeep_repair_age_seconds < 86400
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member had to repair itself, so its disk may be failing"
          runbook: troubleshooting.md#ringkeeprepaired
      - alert: RingkeepStale
        expr: ringkeep_state_stale_seconds > 3600
        for: 60s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member has been cut off from the majority for an hour"
          runbook: troubleshooting.md#ringkeepstale
      - alert: RingkeepBehind
        expr: ringkeep_raft_lag_entries > 10000
        for: 300s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member is lagging behind the others"
          runbook: troubleshooting.md#ringkeepbehind
      - alert: RingkeepClockWrong
        expr: ringkeep_clock_ahead_seconds > 30
        for: 300s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Cluster time is ahead of the host's clock"
          runbook: troubleshooting.md#ringkeepclockwrong
      - alert: RingkeepWorkerDied
        expr: increase(ringkeep_core_worker_deaths_total[10m]) > 0
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A core worker died"
          runbook: troubleshooting.md#ringkeepworkerdied
      - alert: RingkeepLoginsRefused
        expr: increase(ringkeep_logins_refused_total[10m]) > 20
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Many logins are being refused"
          runbook: troubleshooting.md#ringkeeploginsrefused
      - alert: RingkeepKeyringLocked
        expr: ringkeep_keyrings_locked > 0
        for: 60s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A keyring role is locked out"
          runbook: troubleshooting.md#ringkeepkeyringlocked
      - alert: RingkeepCertificateEnds
        expr: ringkeep_certificate_server_seconds < 172800
        for: 600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member's certificate was not renewed"
          runbook: troubleshooting.md#ringkeepcertificateends
      - alert: RingkeepCaEnds
        expr: ringkeep_certificate_ca_seconds < 7776000
        for: 600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The cluster CA certificate expires within 90 days"
          runbook: troubleshooting.md#ringkeepcaends
      - alert: RingkeepClientCertificateEnds
        expr: ringkeep_client_certificates_ending > 0
        for: 3600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A client certificate expires within 30 days"
          runbook: troubleshooting.md#ringkeepclientcertificateends
      - alert: RingkeepStoredCertificateEnds
        expr: ringkeep_stored_certificates_ending > 0
        for: 3600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A certificate in a keyring expires within 30 days"
          runbook: troubleshooting.md#ringkeepstoredcertificateends
      - alert: RingkeepDrillFailed
        expr: ringkeep_backup_drill_well < 1
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The last restore drill failed"
          runbook: troubleshooting.md#ringkeepdrillfailed
      - alert: RingkeepSmkOld
        expr: ringkeep_smk_age_seconds > 63072000
        for: 3600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The SMK is more than two years old"
          runbook: troubleshooting.md#ringkeepsmkold
      - alert: RingkeepSmkRolloverOpen
        expr: ringkeep_smk_rollover_phase > 0
        for: 86400s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: An SMK rollover has not ended for a day"
          runbook: troubleshooting.md#ringkeepsmkrolloveropen
      - alert: RingkeepSmkKeyringsWaiting
        expr: ringkeep_smk_keyrings_waiting > 0
        for: 86400s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Keyrings have had objects under an older SMK for a day"
          runbook: troubleshooting.md#ringkeepsmkkeyringswaiting
      - alert: RingkeepBackupOld
        expr: ringkeep_backup_age_seconds > 691200
        for: 3600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member has made no backup for eight days"
          runbook: troubleshooting.md#ringkeepbackupold
      - alert: RingkeepBackupMissing
        expr: ringkeep_backup_missing > 0
        for: 3600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The cluster has a recovery key but no backup"
          runbook: troubleshooting.md#ringkeepbackupmissing
      - alert: RingkeepBackupScheduleFailing
        expr: ringkeep_backup_schedule_failing > 0
        for: 900s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Scheduled backups are failing"
          runbook: troubleshooting.md#ringkeepbackupschedulefailing
      - alert: RingkeepBackupsStopped
        expr: ringkeep_backup_stopped > 0
        for: 900s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The cluster's backups have stopped"
          runbook: troubleshooting.md#ringkeepbackupsstopped
      - alert: RingkeepGatewayCertificateExpires
        expr: ringkeep_gateway_certificate_seconds < 1209600
        for: 600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A gateway certificate has less than 14 days left"
          runbook: troubleshooting.md#ringkeepgatewaycertificateexpires
      - alert: RingkeepGatewayHandshakesRefused
        expr: increase(ringkeep_gateway_handshakes_refused_total[10m]) > 0
        for: 900s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The gateway keeps refusing TLS handshakes"
          runbook: troubleshooting.md#ringkeepgatewayhandshakesrefused
