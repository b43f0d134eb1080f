apiVersion: 1
datasources:
  - name: Prometheus
    uid: kvraft-prometheus
    type: prometheus
    access: proxy
    url: http://127.0.0.1:9090
    isDefault: true
    jsonData:
      timeInterval: 1s   # prometheus.yml's scrape_interval: $__rate_interval follows it
