# Runbook: https://github.com/coordd/coordd/blob/main/docs/alerts.md
groups:
  - name: coordd
    rules:
      - alert: CoorddNoLeader
        expr: max by (job) (coordd_has_leader or 0 * up{job=~"coordd.*"}) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }} has no leader, so no lock can be granted"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddnoleader
      - alert: CoorddTwoClusters
        expr: >-
          count by (job, cluster_name) (count by (job, cluster_name, cluster_id)
          (coordd_cluster_info)) > 1
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }} has nodes of several clusters: locks may be granted twice"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddtwoclusters
      - alert: CoorddNodeDown
        expr: up{job=~"coordd.*"} == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is down or cannot be scraped"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddnodedown
      - alert: CoorddNodeNotReady
        expr: >-
          (coordd_ready == 0 or increase(coordd_readiness_losses_total[15m]) > 2) and on (job) max
          by (job) (coordd_has_leader) == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddnodenotready
      - alert: CoorddOneNodeFromStanding
        expr: >-
          count by (job) (coordd_ready == 1) * 2 <= max by (job) (coordd_voters) + 1 and max by
          (job) (coordd_voters) > 2
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }} loses its quorum if one more node fails"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddonenodefromstanding
      - alert: CoorddLeaderChangesOften
        expr: max by (job) (increase(coordd_leader_changes_total[15m])) > 5
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }} had {{ $value | printf \"%.0f\" }} leader changes in 15 min"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddleaderchangesoften
      - alert: CoorddSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le)
          (rate(coordd_log_write_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "p99 disk latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddslowdisk
      - alert: CoorddDiskNearlyFull
        # The next snapshot needs about coordd_state_bytes, and the log grows meanwhile.
        expr: >-
          coordd_disk_free_bytes < coordd_state_bytes + 256 * 1024 * 1024
          or increase(coordd_snapshot_failures_total[15m]) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} lacks disk space for a snapshot, or failed to store one"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coordddisknearlyfull
      - alert: CoorddSlowCommits
        expr: >-
          histogram_quantile(0.99, sum by (job, le) (rate(coordd_commit_seconds_bucket[5m]))) >
          0.25
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "p99 commit latency of {{ $labels.job }} is {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddslowcommits
      - alert: CoorddOverloaded
        expr: sum by (job) (irate(coordd_overload_signals_total[2m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }} is overloaded, and tells Go clients to send fewer acquires"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddoverloaded
      - alert: CoorddWorkRefused
        expr: >-
          sum by (job) (increase(coordd_busy_total[5m])) + sum by (job)
          (increase(coordd_redis_connections_rejected_total[5m])) > 0
          or sum by (job) (increase(coordd_http_limited_total{action="refused"}[5m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }} is overloaded and refuses requests or connections"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddworkrefused
      - alert: CoorddLeaseRequestRefused
        expr: sum by (job, limit) (increase(coordd_lease_refusals_total[5m])) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }} refuses requests for held locks ({{ $labels.limit }} limit)"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddleaserequestrefused
      - alert: CoorddLockOverrun
        # increase() misses the overruns that a new class had before its first scrape.
        expr: >-
          sum by (job, class) (increase(coordd_lock_overruns_total[15m]) > 0 or
          coordd_lock_overruns_total > 0 and count_over_time(coordd_lock_overruns_total[15m])
          < ignoring (class) group_left ()
          count_over_time(coordd_lock_overruns_total{class="other"}[15m]))
        labels: {severity: ticket}
        annotations:
          summary: "Holders outlived locks of the class {{ $labels.class }} in {{ $labels.job }}"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddlockoverrun
      - alert: CoorddOutcomesUnknown
        expr: sum by (job) (increase(coordd_unknown_outcomes_total[5m])) > 10
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }} failed requests with an unknown outcome"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddoutcomesunknown
      - alert: CoorddStateNearlyFull
        expr: coordd_state_bytes > 0.8 * (coordd_max_state_bytes > 0)
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} will soon refuse new locks: the state is nearly full"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddstatenearlyfull
      - alert: CoorddStateMemoryNearlyFull
        expr: >-
          max by (job) (coordd_state_memory_bytes / (coordd_max_state_memory_bytes > 0)) > 0.8
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }} will soon refuse new locks: the state is near its memory limit"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddstatememorynearlyfull
      - alert: CoorddJobMarksNearlyFull
        # Marks may use half of each limit.
        expr: >-
          max by (job) (coordd_job_memory_bytes / (coordd_max_state_memory_bytes > 0)) > 0.4
          or max by (job) (coordd_job_state_bytes / (coordd_max_state_bytes > 0)) > 0.4
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }} will soon refuse scheduled jobs: their marks are near the limit"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddjobmarksnearlyfull
      - alert: CoorddJobFailing
        # One failure is not enough, because another instance may be taking the run over. The second
        # part keeps the alert while no node is ready, as during a restart of all nodes.
        expr: >-
          max by (job, name) (coordd_job_consecutive_failures
            and on (job, instance) coordd_ready == 1) >= 2
          or max by (job, name) (last_over_time(coordd_job_consecutive_failures[1h])) >= 2
            unless on (job) coordd_ready == 1
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "the scheduled job {{ $labels.name }} has failed {{ $value }} times in a row"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddjobfailing
      - alert: CoorddWrongPasswords
        expr: sum by (job) (increase(coordd_wrong_passwords_total[5m])) > 10
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }} has many failed logins"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddwrongpasswords
      - alert: CoorddMoveBypassed
        expr: sum by (job, move) (increase(coordd_proxy_bypassed_writes_total[15m])) > 0
        labels: {severity: page}
        annotations:
          summary: "a client bypasses the proxies of move {{ $labels.move }}"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddmovebypassed
      - alert: CoorddMoveRequestsRefused
        expr: sum by (job, move, reason) (increase(coordd_proxy_refused_total[5m])) > 0
        labels: {severity: page}
        annotations:
          summary: "requests of move {{ $labels.move }} are refused: {{ $labels.reason }}"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddmoverequestsrefused
      - alert: CoorddProxyWithoutPermit
        expr: coordd_proxy_permit == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "proxy {{ $labels.instance }} cannot serve the names of move {{ $labels.move }}"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddproxywithoutpermit
      - alert: CoorddProxyWithoutRedis
        expr: coordd_proxy_redis_up == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "proxy {{ $labels.instance }} cannot reach Redis"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddproxywithoutredis
      - alert: CoorddProxyDown
        expr: up{job=~"proxy-coordd.*"} == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "proxy {{ $labels.instance }} is down"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddproxydown
      - alert: CoorddCertificateEnds
        expr: coordd_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddcertificateends
      # Pools are judged by the leader's view, because a node that is cut off has an old one.
      - alert: CoorddPoolPartitionsUnowned
        expr: >-
          max by (job, pool) (
            coordd_pool_unowned_partitions and on (job, instance) coordd_is_leader == 1) > 0
          and on (job, pool) max_over_time(coordd_pool_workers{state="active"}[1d]) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions of pool {{ $labels.pool }} have no owner"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddpoolpartitionsunowned
      - alert: CoorddPoolPartitionsUnserved
        expr: >-
          max by (job, pool) ((coordd_pool_unserved_partitions - coordd_pool_unowned_partitions)
            and on (job, instance) coordd_is_leader == 1) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions of pool {{ $labels.pool }} have a failed owner"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddpoolpartitionsunserved
      - alert: CoorddPoolWorkerUnhealthy
        expr: >-
          max by (job, pool) ((coordd_pool_unhealthy_workers + coordd_pool_silent_workers)
            and on (job, instance) coordd_is_leader == 1) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} workers of pool {{ $labels.pool }} are unhealthy or silent"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddpoolworkerunhealthy
      - alert: CoorddPoolFunctionsFailing
        expr: >-
          max by (job, pool) (
            coordd_pool_failing_functions and on (job, instance) coordd_is_leader == 1) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "the work on {{ $value }} partitions of pool {{ $labels.pool }} keeps failing"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddpoolfunctionsfailing
      # Workers that die together, as with their machine, count once.
      - alert: CoorddPoolWorkersDying
        expr: >-
          max by (job, pool) (changes(coordd_pool_lost_workers_total[30m])
            and on (job, instance) coordd_is_leader == 1) >= 3
        labels: {severity: ticket}
        annotations:
          summary: "workers of pool {{ $labels.pool }} keep dying"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddpoolworkersdying
      - alert: CoorddPoolPartitionSuspect
        expr: >-
          max by (job, pool) (coordd_pool_suspect_partitions
            and on (job, instance) coordd_is_leader == 1) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "a partition of pool {{ $labels.pool }} seems to crash its owners"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddpoolpartitionsuspect
      - alert: CoorddPoolPartitionsParked
        expr: >-
          max by (job, pool) (min_over_time(coordd_pool_parked_partitions[30m])
            and on (job, instance) coordd_is_leader == 1) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} partitions of pool {{ $labels.pool }} are still parked"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddpoolpartitionsparked
      - alert: CoorddPoolHandoverOverdue
        expr: >-
          max by (job, pool) (
            coordd_pool_overdue_partitions and on (job, instance) coordd_is_leader == 1) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "a worker of pool {{ $labels.pool }} does not hand over its partitions"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddpoolhandoveroverdue
      - alert: CoorddPoolWarmupTimeouts
        expr: max by (job, pool) (increase(coordd_pool_warmup_timeouts_total[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "partitions of pool {{ $labels.pool }} moved before their next owner was ready"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddpoolwarmuptimeouts
      - alert: CoorddPoolImbalanced
        expr: >-
          max by (job, pool) (coordd_pool_imbalance_ratio{measure="load"}
            and on (job, instance) coordd_is_leader == 1) > 1.5
          and on (job, pool) max by (job, pool) (coordd_pool_load) > 1000
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "a worker of pool {{ $labels.pool }} has {{ $value | humanize }} times its share"
          runbook_url: https://github.com/coordd/coordd/blob/main/docs/alerts.md#coorddpoolimbalanced
