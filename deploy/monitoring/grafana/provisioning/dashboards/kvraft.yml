apiVersion: 1
providers:
  - name: kvraft
    folder: kvraft
    type: file
    allowUiUpdates: false   # the dashboards are generated files
    options:
      path: /var/lib/grafana/dashboards
