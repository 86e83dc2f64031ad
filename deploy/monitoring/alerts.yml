# SPDX-License-Identifier: Apache-2.0
# Made of appliance/monitoring/metric.def, by deploy/monitoring/make.py.
# The members are scraped as the job "ringkeep".
groups:
  - name: ringkeep
    rules:
      - alert: RingkeepDown
        expr: up{job="ringkeep"} < 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The member does not answer"
          runbook: monitoring.md#ringkeepdown
      - alert: RingkeepNoMajority
        expr: ringkeep_voters_spare < 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: No majority of the voters answers, so nothing can be written"
          runbook: monitoring.md#ringkeepnomajority
      - alert: RingkeepNoLeader
        expr: ringkeep_raft_has_leader < 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The member knows no leader"
          runbook: monitoring.md#ringkeepnoleader
      - alert: RingkeepSealed
        expr: ringkeep_authorized < 1
        for: 120s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The member may not use the keys: it serves no client"
          runbook: monitoring.md#ringkeepsealed
      - alert: RingkeepCoreSilent
        expr: ringkeep_core_answering < 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The core does not answer"
          runbook: monitoring.md#ringkeepcoresilent
      - alert: RingkeepCoreUnfit
        expr: ringkeep_core_fit < 1
        for: 90s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The core failed its self-test"
          runbook: monitoring.md#ringkeepcoreunfit
      - alert: RingkeepDiskFull
        expr: ringkeep_disk_shortage > 1
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The disk is full: the member takes no entries"
          runbook: monitoring.md#ringkeepdiskfull
      - alert: RingkeepAuditFull
        expr: ringkeep_audit_full_percent > 90
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The audit log is nearly full: changes will stop"
          runbook: monitoring.md#ringkeepauditfull
      - alert: RingkeepInDoubt
        expr: ringkeep_state_in_doubt > 0
        for: 60s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: States differ and no majority says which is right"
          runbook: monitoring.md#ringkeepindoubt
      - alert: RingkeepNotReady
        expr: ringkeep_ready < 1
        for: 300s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member serves no clients"
          runbook: monitoring.md#ringkeepnotready
      - alert: RingkeepMemberSilent
        expr: ringkeep_members_silent > 0
        for: 300s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A member does not answer the others"
          runbook: monitoring.md#ringkeepmembersilent
      - alert: RingkeepNoSpare
        expr: ringkeep_voters_spare < 1
        for: 900s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: If one more voter fails, nothing can be written"
          runbook: monitoring.md#ringkeepnospare
      - alert: RingkeepDiskLow
        expr: ringkeep_disk_shortage > 0
        for: 300s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The disk is nearly full"
          runbook: monitoring.md#ringkeepdisklow
      - alert: RingkeepAuditFills
        expr: ringkeep_audit_full_percent > 75
        for: 60s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The audit log fills: its files are not written"
          runbook: monitoring.md#ringkeepauditfills
      - alert: RingkeepStateDamaged
        expr: ringkeep_state_damaged > 0
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member's copy of the state is damaged"
          runbook: monitoring.md#ringkeepstatedamaged
      - alert: RingkeepStale
        expr: ringkeep_state_stale_seconds > 3600
        for: 60s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member has been cut off from the majority for an hour"
          runbook: monitoring.md#ringkeepstale
      - alert: RingkeepBehind
        expr: ringkeep_raft_lag_entries > 10000
        for: 300s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member does not keep up with the others"
          runbook: monitoring.md#ringkeepbehind
      - alert: RingkeepClockWrong
        expr: ringkeep_clock_ahead_seconds > 30
        for: 300s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Clocks differ"
          runbook: monitoring.md#ringkeepclockwrong
      - alert: RingkeepWorkerDied
        expr: increase(ringkeep_core_worker_deaths_total[10m]) > 0
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A worker of the core died"
          runbook: monitoring.md#ringkeepworkerdied
      - alert: RingkeepLoginsRefused
        expr: increase(ringkeep_logins_refused_total[10m]) > 20
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Many logins are refused"
          runbook: monitoring.md#ringkeeploginsrefused
      - alert: RingkeepKeyringLocked
        expr: ringkeep_keyrings_locked > 0
        for: 60s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: A keyring has a role that takes no password"
          runbook: monitoring.md#ringkeepkeyringlocked
      - alert: RingkeepCertificateEnds
        expr: ringkeep_certificate_server_seconds < 172800
        for: 600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member's certificate was not renewed"
          runbook: monitoring.md#ringkeepcertificateends
      - alert: RingkeepCaEnds
        expr: ringkeep_certificate_ca_seconds < 7776000
        for: 600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The certificate of the cluster's CA ends within 90 days"
          runbook: monitoring.md#ringkeepcaends
      - alert: RingkeepClientCertificateEnds
        expr: ringkeep_client_certificates_ending > 0
        for: 3600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The certificate of a client ends within 30 days"
          runbook: monitoring.md#ringkeepclientcertificateends
      - alert: RingkeepDrillFailed
        expr: ringkeep_backup_drill_well < 1
        for: 0s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The last drill did not bring the backup back"
          runbook: monitoring.md#ringkeepdrillfailed
      - alert: RingkeepBackupOld
        expr: ringkeep_backup_age_seconds > 691200
        for: 3600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The member has made no backup for eight days"
          runbook: monitoring.md#ringkeepbackupold
      - alert: RingkeepBackupMissing
        expr: ringkeep_backup_missing > 0
        for: 3600s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: The cluster has a recovery key but no backup"
          runbook: monitoring.md#ringkeepbackupmissing
      - alert: RingkeepBackupScheduleFailing
        expr: ringkeep_backup_schedule_failing > 0
        for: 900s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Scheduled backups fail"
          runbook: monitoring.md#ringkeepbackupschedulefailing
