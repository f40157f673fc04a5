import { describe, expect, it } from "vitest"

import { explainTls } from "../../../src/core/explainTls.ts"
import { findableKinds, parseTarget, splitAddresses } from "../../../src/direct/contact/core/target.ts"
import { setVariables } from "../../../src/direct/contact/core/variables.ts"
import { builtInEngines } from "../../../src/engines/builtIn.ts"

const kinds = findableKinds(builtInEngines)

describe("the address of an engine", () => {
  it.each([
    ["db.example:4001", { host: "db.example", port: 4001, scheme: undefined }],
    [" HTTP://[::1]:2379/ ", { host: "::1", address: "[::1]:2379" }],
    ["nats://s3cr3t@n1", { port: 4222, username: "s3cr3t", password: undefined }],
    ["rediss://:p%40ss@v1/0", { port: 6379, username: undefined, password: "p@ss" }],
    ["admin:a@b/c#d:100%@10.0.0.1:4001", { host: "10.0.0.1", username: "admin", password: "a@b/c#d:100%" }]
  ])("may be %j", (text, expected) => expect(parseTarget(text, kinds)).toMatchObject(expected))

  const secure = { address: "h:6380", password: "a+b=", scheme: { isSecure: true } }
  it.each([
    ["rediss://default:a+b=@h:6380/3?ssl_cert_reqs=required", secure],
    [`REDIS_URL="rediss://:a+b=@h:6380/"`, secure],
    ["redis-cli --tls -u redis://default:a+b=@h:6380", secure],
    ["h:6380,password=a+b=,ssl=True,abortConnect=False", secure],
    ["redis://h:6380?ssl=true&password=a+b=", secure],
    ["redis+tls://:a+b=@h:6380", secure],
    ["redis://h?password=a@b,c", { address: "h:6379", password: "a@b,c", scheme: { isSecure: false } }],
    ["'nats+tls://h'", { address: "h:4222", scheme: { isSecure: true } }],
    ["etcd://h", { address: "h:2379", scheme: undefined }],
    ["http://h:4001/?level=weak", { address: "h:4001" }],
    ["/run/redis.sock", { address: "/run/redis.sock" }],
    ["redis+unix://:pw@/run/redis.sock?db=2", { address: "/run/redis.sock", password: "pw" }],
    ["unix:redis.sock", { address: "./redis.sock" }]
  ])("may be pasted as %s", (text, expected) =>
    expect(splitAddresses(text).map((one) => parseTarget(one, kinds))).toMatchObject([expected])
  )

  it.each([
    ["u:s3cr3t@db", "needs a port"],
    ["postgres://u:s3cr3t@db:5432", "must begin with one of"],
    ["http://u:s3cr3t@db:4001/status", "must end after the port"],
    ["u:s3cr3t@fd00::1:4001", "[fd00::1]:2379"],
    ["u:s3cr3t@db:99999", "expected the address of one node"],
    ["", "expected the address of one node"]
  ])("may not be %j, and the sentence repeats no secret", (text, sentence) => {
    expect(parseTarget(text, kinds)).toContain(sentence)
    expect(parseTarget(text, kinds)).not.toContain("s3cr3t")
  })
})

it.each([
  ["ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED", "refuses the client certificate as expired"],
  ["ERR_SSL_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE", "requires a client certificate"],
  ["CERT_HAS_EXPIRED", "the certificate of h:1 has expired"],
  ["CERT_NOT_YET_VALID", "check the clocks"],
  ["INVALID_PURPOSE", "serverAuth"]
])("%s blames the certificate of the right side", (code, words) =>
  expect(explainTls({ address: "h:1" }, code)).toContain(words)
)

it.for([
  ["a:1, b:2,", ["a:1", "b:2"]],
  ["https://a:1,https://[::1]:2", ["https://a:1", "https://[::1]:2"]],
  ["nats://u:1,b@a:1,nats://u:1,b@b:2", ["nats://u:1,b@a:1", "nats://u:1,b@b:2"]],
  ["tls://u:p@a:1,b:2", ["tls://u:p@a:1", "tls://u:p@b:2"]]
] as const)("the list %s has the addresses %j", ([text, addresses]) => expect(splitAddresses(text)).toEqual(addresses))

it.for([
  [{ USER: "root:a:b" }, { username: "root", password: "a:b" }],
  [
    { USER: "root", OLD: "b", NEW: "a" },
    { username: "root", password: "a" }
  ],
  [{ USER: "", OLD: "b", NEW: "" }, { password: "b" }]
] as const)("the variables %j give %j", ([environment, values]) => {
  const set = setVariables({ username: ["USER"], password: ["NEW", "OLD"] }, environment)
  expect(Object.fromEntries(Object.entries(set).map(([key, { value }]) => [key, value]))).toEqual(values)
})
