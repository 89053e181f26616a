# A sample rule for a scheduled job that has had no success within a given time. Copy it for each
# job that matters, change its name in both places and its time, and add the file to rule_files.
groups:
  - name: coordd-jobs
    rules:
      - alert: JobHasNoRecentSuccess
        # 26 hours suit a daily job: the time between two runs, plus that of the work and its retries.
        # absent() also fires if the job has never run, or has no series. The range keeps the last
        # value while all nodes restart.
        expr: >-
          absent(time() - max_over_time(
            coordd_job_last_success_timestamp_seconds{job="coordd", name="billing:invoices"}[1h])
          < 26 * 3600)
        for: 5m
        labels: {severity: page, name: "billing:invoices"}
        annotations:
          summary: "the job {{ $labels.name }} has not succeeded in time"
