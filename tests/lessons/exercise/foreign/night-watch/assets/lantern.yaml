apiVersion: v1
kind: ConfigMap
metadata:
  name: lantern
data:
  light: "on"
