while [ ! -f ~/prepared ]; do sleep 1; done
kubectl apply -n tower -f ~/lantern.yaml
