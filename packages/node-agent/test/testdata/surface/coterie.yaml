cluster: prod
node: { id: n1 }
backend: { kind: valkey, url: "valkey://127.0.0.1:6379" }
