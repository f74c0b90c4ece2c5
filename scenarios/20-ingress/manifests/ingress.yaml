apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: front-door
  annotations:
    nginx.ingress.kubernetes.io/rewrite-target: /  # The blog receives requests for /blog as /.
spec:
  ingressClassName: nginx
  rules:
    - http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: shop
                port: {number: 80}
          - path: /blog
            pathType: Prefix
            backend:
              service:
                name: blog
                port: {number: 80}
