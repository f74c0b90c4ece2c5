apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: node-name}
spec:
  title: The name of the node
  question: Write the name of the node to answer.txt.
  cluster: {nodes: 1, defaultStorage: false}
  until: 5s
  gives: {notes.txt: "Your notes\n"}
  expect:
    - say: answer.txt names the node
      file: {path: answer.txt, contains: node-1}
  hints:
    - List the nodes.
  files: {answer.txt: node-1}
  because: The cluster has one node.
