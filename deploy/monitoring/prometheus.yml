# A cluster is a job whose name begins with coordd: so alerts and the dashboard tell them apart.
scrape_configs:
  - job_name: coordd
    scrape_interval: 15s # the dashboard's rates need several samples per minute
    # A cluster with users wants one, such as a reader, and one with certificates https:
    # basic_auth: {username: metrics, password_file: /etc/prometheus/coordd.password}
    # scheme: https
    # tls_config: {ca_file: /etc/prometheus/coordd-ca.pem}
    static_configs:
      - targets: ["10.0.0.1:7480", "10.0.0.2:7480", "10.0.0.3:7480"]

rule_files:
  - alerts.yml
