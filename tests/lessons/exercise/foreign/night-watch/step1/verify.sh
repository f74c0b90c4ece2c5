kubectl get pod guard -n tower -o name
