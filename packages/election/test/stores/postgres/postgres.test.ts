import { OptionInvalid } from "@coterie/membership/internal/options"
import { assert, describe, it } from "@effect/vitest"
import { Layer, Redacted, Result, Schema } from "effect"
import { Client } from "pg"

import { lead } from "../../../src/lead.ts"
import { layerPostgres, leaseLock, PostgresLeaseOptions } from "../../../src/stores/postgres/postgres.ts"

const decode = Schema.decodeUnknownResult(PostgresLeaseOptions)

describe("options of leases in PostgreSQL", () => {
  for (const parameter of ["sslmode=disable", "ssl=true", "sslrootcert=/ca.pem", "sslnegotiation=direct"]) {
    it(`refuse the option tls beside ${parameter} in the URL, which would replace it`, () => {
      const url = `postgres://user:s3cret@db.example/app?application_name=x&${parameter}`
      const result = decode({ url, tls: {} })
      const message = Result.isFailure(result) ? result.failure.message : ""
      assert.include(message, `parameter ${parameter.split("=")[0]},`)
      assert.notInclude(message, "s3cret")
      assert.isTrue(Result.isSuccess(decode({ url })))
    })
  }

  it("take the option tls beside other parameters", () => {
    const url = "postgres://user@db.example/app?application_name=sslmode#sslmode=disable"
    assert.isTrue(Result.isSuccess(decode({ url, tls: {} })))
  })
})

describe("the URL of a store", () => {
  const here = "postgres://me:s3cret@127.0.0.1:1"
  const noPem = encodeURIComponent(import.meta.filename.replace(/test.store.*$/, "package.json"))

  it.each([
    [`${here},127.0.0.1:2/app`, "names several hosts"],
    ["postgres://me:s3cret@127.0.0.1,127.0.0.2/app", "names several hosts"],
    ["postgres://me:s3cret@/app?host=127.0.0.1,127.0.0.2", "names several hosts"],
    [`${here}/app?port=none`, "port from 1 to 65535"],
    ["postgres://me:s3cret@127.0.0.1:70000/app", "must look like postgres://"],
    ["postgres://me:s3cret#1@127.0.0.1/app", "percent-encoded"],
    ["postgres:me:s3cret@127.0.0.1/app", "must look like postgres://"],
    [
      `${here}/app?sslrootcert=/nowhere/ca.pem`,
      "cannot be read: ENOENT: no such file or directory, open '/nowhere/ca.pem'"
    ],
    [`${here}/app?sslkey=/nowhere/key.pem`, "/nowhere/key.pem"],
    [`${here}/app?sslrootcert=${noPem}`, "holds no certificate"],
    [`${here}/app?sslcert=${noPem}&sslkey=${noPem}`, "not a certificate and its key"],
    [`${here}/app?sslrootcert=system&sslmode=disable`, "remove one of them"],
    [`${here}/app?uselibpqcompat=true&sslmode=verify-ca`, "requires specifying a CA"],
    [`${here}/app?schema=${"s".repeat(64)}`, "schema must be"],
    ["postgress://me:@ /s3cret@127.0.0.1:1/app", "must begin with"],
    ["me:s3cret@127.0.0.1:1/app", "must begin with"],
    ["host=127.0.0.1 password=s3cret", "must begin with"],
    ["sentinel://127.0.0.1:1?sentinelPassword=s3cret", "must begin with"],
    [{ host: "127.0.0.1", pass: "s3cret" } as never, "a Pool of the package pg"],
    [new Client(`${here}/app`) as never, "a Pool of the package pg"],
    ["rqlite:127.0.0.1:4001", "origin such as"],
    ["rqlite:http://me:s3cret/1@127.0.0.1:1", "percent-encoded"],
    ["rqlite:http://me:1?s3cret@127.0.0.1:1", "unknown parameter"],
    ["rqlite:http://me:s3cret%@127.0.0.1:1", "write it as %25"],
    ["rqlite:http://s3cret@127.0.0.1:1", "both a user and a password"],
    ["etcd:http://me:s3cret@127.0.0.1:1,http://me:other@127.0.0.1:2", "different credentials"],
    [`etcd:http://127.0.0.1:1,https://127.0.0.1:2?caFile=${noPem}`, "every node must begin with https://"],
    ["etcd:https://127.0.0.1:1?servername=a,https://127.0.0.1:2?servername=b", "two values for servername"],
    ["etcd:https://127.0.0.1:1?caFile=/nowhere/ca.pem", "caFile that cannot be read"],
    [`etcd:https://127.0.0.1:1?caFile=${noPem}`, "without a certificate"],
    [`etcd:https://127.0.0.1:1?certFile=${noPem}`, "both certFile and keyFile"],
    ["etcd:http://127.0.0.1:1,", "origin such as"]
  ])("is refused at once when it can never work: %s", async (store, words) => {
    const refusal = await lead({ store, signal: AbortSignal.timeout(10_000) }, () => {}).catch(
      (cause: unknown) => cause
    )
    assert.instanceOf(refusal, OptionInvalid)
    assert.include(refusal.message, words)
    assert.notInclude(refusal.message, "s3cret")
  })

  it.effect.each([
    "postgres://me:a,b@c@[::1]:1/app?options=a@b,c",
    "postgresql:///app?host=/nowhere",
    "postgres://me@%2Fnowhere/app",
    "socket:/nowhere?db=app",
    "/nowhere app"
  ])("is taken in every form that pg knows: %s", (url) => Layer.build(layerPostgres({ url: Redacted.make(url) })))
})

describe("the statement that locks a lease", () => {
  it("finds the table by the search path unless a schema is named", () => {
    assert.include(leaseLock("x", 1).sql, "FROM coterie_lease ")
    assert.include(leaseLock("x", 1, "ops").sql, 'FROM "ops".coterie_lease ')
  })
})
