# An object of the definition in fuzz_objects.yaml.
apiVersion: example.com/v1
kind: Widget
metadata: {name: w}
spec: {size: 3, replicas: 1, name: abc, other: {x: [1, {y: z}]}}
