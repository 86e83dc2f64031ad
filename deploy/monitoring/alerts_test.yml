# SPDX-License-Identifier: Apache-2.0
# Generated from the metric.def tables by deploy/monitoring/make.py: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepDown, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepDown, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepDown
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member does not respond", runbook: "troubleshooting.md#ringkeepdown" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_voters_spare{job="ringkeep",instance="m1:9410"}'
        values: 0x20 -1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepNoMajority, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepNoMajority, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepNoMajority
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The majority is lost, so writes have stopped", runbook: "troubleshooting.md#ringkeepnomajority" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_raft_has_leader{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepNoLeader, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepNoLeader, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member has no leader", runbook: "troubleshooting.md#ringkeepnoleader" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_authorized{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x202
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepSealed, exp_alerts: [] }
      - { eval_time: 22m, alertname: RingkeepSealed, exp_alerts: [] }
      - eval_time: 24m
        alertname: RingkeepSealed
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member is sealed and serves no clients", runbook: "troubleshooting.md#ringkeepsealed" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_core_answering{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepCoreSilent, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepCoreSilent, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepCoreSilent
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The core does not respond", runbook: "troubleshooting.md#ringkeepcoresilent" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_tampered{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepTampered, exp_alerts: [] }
      - eval_time: 22m
        alertname: RingkeepTampered
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member is locked by a tamper event, in transport or decommissioned", runbook: "troubleshooting.md#ringkeeptampered" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_core_zeroized{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepZeroized, exp_alerts: [] }
      - eval_time: 22m
        alertname: RingkeepZeroized
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: Wrong passwords have zeroized the core", runbook: "troubleshooting.md#ringkeepzeroized" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_core_fit{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepCoreUnfit, exp_alerts: [] }
      - { eval_time: 22m, alertname: RingkeepCoreUnfit, exp_alerts: [] }
      - eval_time: 24m
        alertname: RingkeepCoreUnfit
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The core failed its self-test", runbook: "troubleshooting.md#ringkeepcoreunfit" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_process_restarting{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepRestarting, exp_alerts: [] }
      - eval_time: 22m
        alertname: RingkeepRestarting
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A process of the member keeps restarting", runbook: "troubleshooting.md#ringkeeprestarting" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_disk_shortage{job="ringkeep",instance="m1:9410"}'
        values: 1x20 2x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepDiskFull, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepDiskFull, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The disk is full and the member refuses log entries", runbook: "troubleshooting.md#ringkeepdiskfull" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_audit_full_percent{job="ringkeep",instance="m1:9410"}'
        values: 90x20 91x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepAuditFull, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepAuditFull, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepAuditFull
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The audit log is nearly full and will soon block changes", runbook: "troubleshooting.md#ringkeepauditfull" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_state_in_doubt{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepInDoubt, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepInDoubt, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepInDoubt
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: Members have diverged and no majority agrees on one state", runbook: "troubleshooting.md#ringkeepindoubt" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_member_duplicate{job="ringkeep",instance="m1:9410",member="m3"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepMemberDuplicate, exp_alerts: [] }
      - eval_time: 22m
        alertname: RingkeepMemberDuplicate
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410", member: m3 }
            exp_annotations: { summary: "m1:9410: A copy runs beside the original member (m3)", runbook: "troubleshooting.md#ringkeepmemberduplicate" }
  - interval: 1m
    input_series:
      - series: 'up{job="ringkeep-gateway",instance="m1:9410"}'
        values: 1x20 0x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepGatewayDown, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepGatewayDown, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepGatewayDown
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep-gateway, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The gateway does not answer", runbook: "troubleshooting.md#ringkeepgatewaydown" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_gateway_mount_up{job="ringkeep-gateway",instance="m1:9410"}'
        values: 1x20 0x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepGatewayMountDown, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepGatewayMountDown, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepGatewayMountDown
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep-gateway, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A mount has lost its login, its keyring or the cluster", runbook: "troubleshooting.md#ringkeepgatewaymountdown" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_gateway_healthy{job="ringkeep-gateway",instance="m1:9410"}'
        values: 1x20 0x202
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepGatewayUnhealthy, exp_alerts: [] }
      - { eval_time: 22m, alertname: RingkeepGatewayUnhealthy, exp_alerts: [] }
      - eval_time: 24m
        alertname: RingkeepGatewayUnhealthy
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep-gateway, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The gateway's strict health check fails", runbook: "troubleshooting.md#ringkeepgatewayunhealthy" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_ready{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x205
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepNotReady, exp_alerts: [] }
      - { eval_time: 25m, alertname: RingkeepNotReady, exp_alerts: [] }
      - eval_time: 27m
        alertname: RingkeepNotReady
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member is not serving clients", runbook: "troubleshooting.md#ringkeepnotready" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_members_silent{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x205
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepMemberSilent, exp_alerts: [] }
      - { eval_time: 25m, alertname: RingkeepMemberSilent, exp_alerts: [] }
      - eval_time: 27m
        alertname: RingkeepMemberSilent
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: Another member is unreachable", runbook: "troubleshooting.md#ringkeepmembersilent" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_member_blocked_peers{job="ringkeep",instance="m1:9410",member="m3"}'
        values: 0x20 1x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepMemberBlocked, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepMemberBlocked, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepMemberBlocked
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410", member: m3 }
            exp_annotations: { summary: "m1:9410: A port of a running member is blocked (m3)", runbook: "troubleshooting.md#ringkeepmemberblocked" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_members_restarting{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepMemberRestarting, exp_alerts: [] }
      - eval_time: 22m
        alertname: RingkeepMemberRestarting
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A process of another member keeps restarting", runbook: "troubleshooting.md#ringkeepmemberrestarting" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_protections_lapsed{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x215
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepProtectionLapsed, exp_alerts: [] }
      - { eval_time: 35m, alertname: RingkeepProtectionLapsed, exp_alerts: [] }
      - eval_time: 37m
        alertname: RingkeepProtectionLapsed
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A member differs from the rest, or a protection has lapsed", runbook: "troubleshooting.md#ringkeepprotectionlapsed" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_voters_spare{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x215
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepNoSpare, exp_alerts: [] }
      - { eval_time: 35m, alertname: RingkeepNoSpare, exp_alerts: [] }
      - eval_time: 37m
        alertname: RingkeepNoSpare
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: One more voter failure will stop writes", runbook: "troubleshooting.md#ringkeepnospare" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_disk_shortage{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x205
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepDiskLow, exp_alerts: [] }
      - { eval_time: 25m, alertname: RingkeepDiskLow, exp_alerts: [] }
      - eval_time: 27m
        alertname: RingkeepDiskLow
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The disk is nearly full", runbook: "troubleshooting.md#ringkeepdisklow" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_audit_full_percent{job="ringkeep",instance="m1:9410"}'
        values: 75x20 76x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepAuditFills, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepAuditFills, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepAuditFills
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The audit log is filling up because it is not being exported", runbook: "troubleshooting.md#ringkeepauditfills" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_state_damaged{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepStateDamaged, exp_alerts: [] }
      - eval_time: 22m
        alertname: RingkeepStateDamaged
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member's copy of the state is damaged", runbook: "troubleshooting.md#ringkeepstatedamaged" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_repair_age_seconds{job="ringkeep",instance="m1:9410"}'
        values: 86400x20 86399x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepRepaired, exp_alerts: [] }
      - eval_time: 22m
        alertname: RingkeepRepaired
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member had to repair itself, so its disk may be failing", runbook: "troubleshooting.md#ringkeeprepaired" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_state_stale_seconds{job="ringkeep",instance="m1:9410"}'
        values: 3600x20 3601x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepStale, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepStale, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepStale
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member has been cut off from the majority for an hour", runbook: "troubleshooting.md#ringkeepstale" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_raft_lag_entries{job="ringkeep",instance="m1:9410"}'
        values: 10000x20 10001x205
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepBehind, exp_alerts: [] }
      - { eval_time: 25m, alertname: RingkeepBehind, exp_alerts: [] }
      - eval_time: 27m
        alertname: RingkeepBehind
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member is lagging behind the others", runbook: "troubleshooting.md#ringkeepbehind" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_clock_ahead_seconds{job="ringkeep",instance="m1:9410"}'
        values: 30x20 31x205
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepClockWrong, exp_alerts: [] }
      - { eval_time: 25m, alertname: RingkeepClockWrong, exp_alerts: [] }
      - eval_time: 27m
        alertname: RingkeepClockWrong
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: Cluster time is ahead of the host's clock", runbook: "troubleshooting.md#ringkeepclockwrong" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_core_worker_deaths_total{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1+1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepWorkerDied, exp_alerts: [] }
      - eval_time: 22m
        alertname: RingkeepWorkerDied
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A core worker died", runbook: "troubleshooting.md#ringkeepworkerdied" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_logins_refused_total{job="ringkeep",instance="m1:9410"}'
        values: 0x20 21+21x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepLoginsRefused, exp_alerts: [] }
      - eval_time: 22m
        alertname: RingkeepLoginsRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: Many logins are being refused", runbook: "troubleshooting.md#ringkeeploginsrefused" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_keyrings_locked{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x201
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepKeyringLocked, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepKeyringLocked, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepKeyringLocked
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A keyring role is locked out", runbook: "troubleshooting.md#ringkeepkeyringlocked" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_certificate_server_seconds{job="ringkeep",instance="m1:9410"}'
        values: 172800x20 172799x210
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepCertificateEnds, exp_alerts: [] }
      - { eval_time: 30m, alertname: RingkeepCertificateEnds, exp_alerts: [] }
      - eval_time: 32m
        alertname: RingkeepCertificateEnds
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member's certificate was not renewed", runbook: "troubleshooting.md#ringkeepcertificateends" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_certificate_ca_seconds{job="ringkeep",instance="m1:9410"}'
        values: 7776000x20 7775999x210
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepCaEnds, exp_alerts: [] }
      - { eval_time: 30m, alertname: RingkeepCaEnds, exp_alerts: [] }
      - eval_time: 32m
        alertname: RingkeepCaEnds
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The cluster CA certificate expires within 90 days", runbook: "troubleshooting.md#ringkeepcaends" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_client_certificates_ending{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x260
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepClientCertificateEnds, exp_alerts: [] }
      - { eval_time: 80m, alertname: RingkeepClientCertificateEnds, exp_alerts: [] }
      - eval_time: 82m
        alertname: RingkeepClientCertificateEnds
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A client certificate expires within 30 days", runbook: "troubleshooting.md#ringkeepclientcertificateends" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_stored_certificates_ending{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x260
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepStoredCertificateEnds, exp_alerts: [] }
      - { eval_time: 80m, alertname: RingkeepStoredCertificateEnds, exp_alerts: [] }
      - eval_time: 82m
        alertname: RingkeepStoredCertificateEnds
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A certificate in a keyring expires within 30 days", runbook: "troubleshooting.md#ringkeepstoredcertificateends" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_backup_drill_well{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepDrillFailed, exp_alerts: [] }
      - eval_time: 22m
        alertname: RingkeepDrillFailed
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The last restore drill failed", runbook: "troubleshooting.md#ringkeepdrillfailed" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_smk_age_seconds{job="ringkeep",instance="m1:9410"}'
        values: 63072000x20 63072001x260
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepSmkOld, exp_alerts: [] }
      - { eval_time: 80m, alertname: RingkeepSmkOld, exp_alerts: [] }
      - eval_time: 82m
        alertname: RingkeepSmkOld
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The SMK is more than two years old", runbook: "troubleshooting.md#ringkeepsmkold" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_smk_rollover_phase{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x1640
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepSmkRolloverOpen, exp_alerts: [] }
      - { eval_time: 1460m, alertname: RingkeepSmkRolloverOpen, exp_alerts: [] }
      - eval_time: 1462m
        alertname: RingkeepSmkRolloverOpen
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: An SMK rollover has not ended for a day", runbook: "troubleshooting.md#ringkeepsmkrolloveropen" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_smk_keyrings_waiting{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x1640
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepSmkKeyringsWaiting, exp_alerts: [] }
      - { eval_time: 1460m, alertname: RingkeepSmkKeyringsWaiting, exp_alerts: [] }
      - eval_time: 1462m
        alertname: RingkeepSmkKeyringsWaiting
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: Keyrings have had objects under an older SMK for a day", runbook: "troubleshooting.md#ringkeepsmkkeyringswaiting" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_backup_age_seconds{job="ringkeep",instance="m1:9410"}'
        values: 691200x20 691201x260
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepBackupOld, exp_alerts: [] }
      - { eval_time: 80m, alertname: RingkeepBackupOld, exp_alerts: [] }
      - eval_time: 82m
        alertname: RingkeepBackupOld
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member has made no backup for eight days", runbook: "troubleshooting.md#ringkeepbackupold" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_backup_missing{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x260
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepBackupMissing, exp_alerts: [] }
      - { eval_time: 80m, alertname: RingkeepBackupMissing, exp_alerts: [] }
      - eval_time: 82m
        alertname: RingkeepBackupMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The cluster has a recovery key but no backup", runbook: "troubleshooting.md#ringkeepbackupmissing" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_backup_schedule_failing{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x215
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepBackupScheduleFailing, exp_alerts: [] }
      - { eval_time: 35m, alertname: RingkeepBackupScheduleFailing, exp_alerts: [] }
      - eval_time: 37m
        alertname: RingkeepBackupScheduleFailing
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: Scheduled backups are failing", runbook: "troubleshooting.md#ringkeepbackupschedulefailing" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_backup_stopped{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x215
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepBackupsStopped, exp_alerts: [] }
      - { eval_time: 35m, alertname: RingkeepBackupsStopped, exp_alerts: [] }
      - eval_time: 37m
        alertname: RingkeepBackupsStopped
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The cluster's backups have stopped", runbook: "troubleshooting.md#ringkeepbackupsstopped" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_gateway_certificate_seconds{job="ringkeep-gateway",instance="m1:9410"}'
        values: 1209600x20 1209599x210
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepGatewayCertificateExpires, exp_alerts: [] }
      - { eval_time: 30m, alertname: RingkeepGatewayCertificateExpires, exp_alerts: [] }
      - eval_time: 32m
        alertname: RingkeepGatewayCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep-gateway, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A gateway certificate has less than 14 days left", runbook: "troubleshooting.md#ringkeepgatewaycertificateexpires" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_gateway_handshakes_refused_total{job="ringkeep-gateway",instance="m1:9410"}'
        values: 0x20 1+1x215
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepGatewayHandshakesRefused, exp_alerts: [] }
      - { eval_time: 35m, alertname: RingkeepGatewayHandshakesRefused, exp_alerts: [] }
      - eval_time: 37m
        alertname: RingkeepGatewayHandshakesRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep-gateway, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The gateway keeps refusing TLS handshakes", runbook: "troubleshooting.md#ringkeepgatewayhandshakesrefused" }
