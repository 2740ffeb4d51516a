# Alert rules for Prometheus. Each cluster is one job whose name begins with paxi; see ../operations/monitor.md.
groups:
  - name: paxi
    rules:
      - alert: PaxiDown
        expr: up{job=~"paxi.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."

      # The other critical rules need a replica that answers.
      - alert: PaxiAllDown
        expr: max by (job) (up{job=~"paxi.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No replica of {{ $labels.job }} answers Prometheus."

      - alert: PaxiNotReady
        expr: paxi_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Replica {{ $labels.replica }} is not ready; its /health says why."

      - alert: PaxiNoLeader
        expr: max by (job) (paxi_leader_known) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No replica of {{ $labels.job }} knows a leader."

      - alert: PaxiNoMajority
        expr: max by (job) (paxi_voters_reachable / paxi_voters) <= 0.5
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No replica of {{ $labels.job }} hears a majority of the voters."

      - alert: PaxiVoterUnreachable
        expr: paxi_voters_reachable < paxi_voters
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Replica {{ $labels.replica }} hears only {{ $value }} of the voters."

      - alert: PaxiLeaderChanges
        expr: sum by (job) (changes(paxi_leading[15m])) > 8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The leader of {{ $labels.job }} changes often."

      - alert: PaxiLagging
        expr: paxi_executed_slot < on (job) group_left max by (job) (paxi_executed_slot offset 2m)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Replica {{ $labels.replica }} is more than two minutes behind."

      - alert: PaxiCatchingUp
        expr: paxi_catching_up == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Replica {{ $labels.replica }} has been catching up for a quarter of an hour."

      - alert: PaxiRequestsFail
        # Writes are compared apart from reads, because local reads succeed without a quorum.
        expr: |
          sum by (job, operation) (rate(paxi_request_duration_seconds_count{outcome!="done"}[5m]))
            > 0.05 * sum by (job, operation) (rate(paxi_request_duration_seconds_count[5m]))
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "More than 5 % of the {{ $labels.operation }} requests to {{ $labels.job }} are not done."

      - alert: PaxiRequestsSlow
        expr: histogram_quantile(0.99, sum by (job, replica, le) (rate(paxi_request_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One request in a hundred takes more than half a second at replica {{ $labels.replica }}."

      - alert: PaxiDiskSlow
        expr: histogram_quantile(0.99, sum by (job, replica, le) (rate(paxi_journal_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One sync in a hundred takes more than 100 ms at replica {{ $labels.replica }}."

      - alert: PaxiDiskStalled
        expr: paxi_journal_sync_age_seconds > 10
        labels: { severity: critical }
        annotations:
          summary: "Replica {{ $labels.replica }} cannot vote, because a sync has been running for more than 10 s."

      - alert: PaxiDiskFull
        # The 64 MiB allow for the buffers and logs that RocksDB has yet to write.
        expr: paxi_disk_free_bytes < 0.1 * paxi_disk_size_bytes or paxi_disk_free_bytes < 1.25 * paxi_disk_needed_bytes + 64 * 2 ^ 20
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The disk of replica {{ $labels.replica }} is nine tenths full, or will soon be too full to compact the journal."

      - alert: PaxiCertificateExpiring
        expr: paxi_certificate_expiring == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A certificate in paxi.tls.{{ $labels.file }} of replica {{ $labels.replica }} expires soon or has expired."

      - alert: PaxiAccessRulesDiffer
        expr: paxi_access_different_peers > 0 or (paxi_access_control == 0 and on (job) paxi_access_control == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Replica {{ $labels.replica }} and a peer have different access rules, or it has none. A revoked user may still have access."

      - alert: PaxiDiverged
        expr: paxi_diverged == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Replica {{ $labels.replica }} has another history than its peers and does not serve; its /health says what to do."

      - alert: PaxiJournalDamaged
        expr: increase(paxi_journal_damaged_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Replica {{ $labels.replica }} found damage in its journal. Check its disk, and that it has completed the repair."

      - alert: PaxiStoreFull
        # The protocols that have revisions also stop at 8 GiB, whatever the quota is.
        expr: paxi_quota_used_bytes > 0.8 * paxi_quota_bytes or (paxi_store_bytes > 0.8 * 8 * 2 ^ 30 and paxi_revision)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The store of replica {{ $labels.replica }} has reached 80 % of the size at which writes are refused."

      - alert: PaxiReclaimingBlocked
        expr: paxi_reclaim_blocked > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Replica {{ $labels.replica }} cannot reclaim deleted keys, so its store keeps growing."
