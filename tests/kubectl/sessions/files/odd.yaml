apiVersion: v1
kind: ConfigMap
metadata: {name: odd}
data:
  a10: "yes"
  a9: "12:30"
  a_b: "2024-01-13"
  aB: "<a> & ü 😀"
  Z: ""
  "1": "1e3"
  lines: "one\n  two\n"
  kept: "one\n\n"
  spaced: " one \ntwo"
  signs: "a: b #c"
  tab: "a\tb"
  long: a long text that goes on and on until it is well beyond the eighty columns at which it is folded
