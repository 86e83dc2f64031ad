# SPDX-License-Identifier: Apache-2.0
# Made of appliance/monitoring/metric.def, by deploy/monitoring/make.py: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepDown, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepDown, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepDown
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member does not answer", runbook: "monitoring.md#ringkeepdown" }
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
            exp_annotations: { summary: "m1:9410: No majority of the voters answers, so nothing can be written", runbook: "monitoring.md#ringkeepnomajority" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_raft_has_leader{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepNoLeader, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepNoLeader, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member knows no leader", runbook: "monitoring.md#ringkeepnoleader" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_authorized{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepSealed, exp_alerts: [] }
      - { eval_time: 22m, alertname: RingkeepSealed, exp_alerts: [] }
      - eval_time: 24m
        alertname: RingkeepSealed
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member may not use the keys: it serves no client", runbook: "monitoring.md#ringkeepsealed" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_core_answering{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepCoreSilent, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepCoreSilent, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepCoreSilent
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The core does not answer", runbook: "monitoring.md#ringkeepcoresilent" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_core_fit{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepCoreUnfit, exp_alerts: [] }
      - { eval_time: 22m, alertname: RingkeepCoreUnfit, exp_alerts: [] }
      - eval_time: 24m
        alertname: RingkeepCoreUnfit
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The core failed its self-test", runbook: "monitoring.md#ringkeepcoreunfit" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_disk_shortage{job="ringkeep",instance="m1:9410"}'
        values: 1x20 2x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepDiskFull, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepDiskFull, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The disk is full: the member takes no entries", runbook: "monitoring.md#ringkeepdiskfull" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_audit_full_percent{job="ringkeep",instance="m1:9410"}'
        values: 90x20 91x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepAuditFull, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepAuditFull, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepAuditFull
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The audit log is nearly full: changes will stop", runbook: "monitoring.md#ringkeepauditfull" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_state_in_doubt{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepInDoubt, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepInDoubt, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepInDoubt
        exp_alerts:
          - exp_labels: { severity: critical, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: States differ and no majority says which is right", runbook: "monitoring.md#ringkeepindoubt" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_ready{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepNotReady, exp_alerts: [] }
      - { eval_time: 25m, alertname: RingkeepNotReady, exp_alerts: [] }
      - eval_time: 27m
        alertname: RingkeepNotReady
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member serves no clients", runbook: "monitoring.md#ringkeepnotready" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_members_silent{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepMemberSilent, exp_alerts: [] }
      - { eval_time: 25m, alertname: RingkeepMemberSilent, exp_alerts: [] }
      - eval_time: 27m
        alertname: RingkeepMemberSilent
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A member does not answer the others", runbook: "monitoring.md#ringkeepmembersilent" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_voters_spare{job="ringkeep",instance="m1:9410"}'
        values: 1x20 0x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepNoSpare, exp_alerts: [] }
      - { eval_time: 35m, alertname: RingkeepNoSpare, exp_alerts: [] }
      - eval_time: 37m
        alertname: RingkeepNoSpare
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: If one more voter fails, nothing can be written", runbook: "monitoring.md#ringkeepnospare" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_disk_shortage{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepDiskLow, exp_alerts: [] }
      - { eval_time: 25m, alertname: RingkeepDiskLow, exp_alerts: [] }
      - eval_time: 27m
        alertname: RingkeepDiskLow
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The disk is nearly full", runbook: "monitoring.md#ringkeepdisklow" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_audit_full_percent{job="ringkeep",instance="m1:9410"}'
        values: 75x20 76x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepAuditFills, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepAuditFills, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepAuditFills
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The audit log fills: its files are not written", runbook: "monitoring.md#ringkeepauditfills" }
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
            exp_annotations: { summary: "m1:9410: The member's copy of the state is damaged", runbook: "monitoring.md#ringkeepstatedamaged" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_state_stale_seconds{job="ringkeep",instance="m1:9410"}'
        values: 3600x20 3601x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepStale, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepStale, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepStale
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member has been cut off from the majority for an hour", runbook: "monitoring.md#ringkeepstale" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_raft_lag_entries{job="ringkeep",instance="m1:9410"}'
        values: 10000x20 10001x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepBehind, exp_alerts: [] }
      - { eval_time: 25m, alertname: RingkeepBehind, exp_alerts: [] }
      - eval_time: 27m
        alertname: RingkeepBehind
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member does not keep up with the others", runbook: "monitoring.md#ringkeepbehind" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_clock_ahead_seconds{job="ringkeep",instance="m1:9410"}'
        values: 30x20 31x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepClockWrong, exp_alerts: [] }
      - { eval_time: 25m, alertname: RingkeepClockWrong, exp_alerts: [] }
      - eval_time: 27m
        alertname: RingkeepClockWrong
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: Clocks differ", runbook: "monitoring.md#ringkeepclockwrong" }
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
            exp_annotations: { summary: "m1:9410: A worker of the core died", runbook: "monitoring.md#ringkeepworkerdied" }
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
            exp_annotations: { summary: "m1:9410: Many logins are refused", runbook: "monitoring.md#ringkeeploginsrefused" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_keyrings_locked{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepKeyringLocked, exp_alerts: [] }
      - { eval_time: 21m, alertname: RingkeepKeyringLocked, exp_alerts: [] }
      - eval_time: 23m
        alertname: RingkeepKeyringLocked
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: A keyring has a role that takes no password", runbook: "monitoring.md#ringkeepkeyringlocked" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_certificate_server_seconds{job="ringkeep",instance="m1:9410"}'
        values: 172800x20 172799x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepCertificateEnds, exp_alerts: [] }
      - { eval_time: 30m, alertname: RingkeepCertificateEnds, exp_alerts: [] }
      - eval_time: 32m
        alertname: RingkeepCertificateEnds
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member's certificate was not renewed", runbook: "monitoring.md#ringkeepcertificateends" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_certificate_ca_seconds{job="ringkeep",instance="m1:9410"}'
        values: 7776000x20 7775999x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepCaEnds, exp_alerts: [] }
      - { eval_time: 30m, alertname: RingkeepCaEnds, exp_alerts: [] }
      - eval_time: 32m
        alertname: RingkeepCaEnds
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The certificate of the cluster's CA ends within 90 days", runbook: "monitoring.md#ringkeepcaends" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_client_certificates_ending{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepClientCertificateEnds, exp_alerts: [] }
      - { eval_time: 80m, alertname: RingkeepClientCertificateEnds, exp_alerts: [] }
      - eval_time: 82m
        alertname: RingkeepClientCertificateEnds
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The certificate of a client ends within 30 days", runbook: "monitoring.md#ringkeepclientcertificateends" }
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
            exp_annotations: { summary: "m1:9410: The last drill did not bring the backup back", runbook: "monitoring.md#ringkeepdrillfailed" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_backup_age_seconds{job="ringkeep",instance="m1:9410"}'
        values: 691200x20 691201x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepBackupOld, exp_alerts: [] }
      - { eval_time: 80m, alertname: RingkeepBackupOld, exp_alerts: [] }
      - eval_time: 82m
        alertname: RingkeepBackupOld
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The member has made no backup for eight days", runbook: "monitoring.md#ringkeepbackupold" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_backup_missing{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepBackupMissing, exp_alerts: [] }
      - { eval_time: 80m, alertname: RingkeepBackupMissing, exp_alerts: [] }
      - eval_time: 82m
        alertname: RingkeepBackupMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: The cluster has a recovery key but no backup", runbook: "monitoring.md#ringkeepbackupmissing" }
  - interval: 1m
    input_series:
      - series: 'ringkeep_backup_schedule_failing{job="ringkeep",instance="m1:9410"}'
        values: 0x20 1x200
    alert_rule_test:
      - { eval_time: 20m, alertname: RingkeepBackupScheduleFailing, exp_alerts: [] }
      - { eval_time: 35m, alertname: RingkeepBackupScheduleFailing, exp_alerts: [] }
      - eval_time: 37m
        alertname: RingkeepBackupScheduleFailing
        exp_alerts:
          - exp_labels: { severity: warning, job: ringkeep, instance: "m1:9410" }
            exp_annotations: { summary: "m1:9410: Scheduled backups fail", runbook: "monitoring.md#ringkeepbackupschedulefailing" }
