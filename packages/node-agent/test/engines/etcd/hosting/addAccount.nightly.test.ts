import { requireVersions, startEtcdCluster } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"

import { addAccount } from "../../../../src/engines/etcd/hosting/addAccount.ts"
import { streamSnapshot } from "../../../../src/engines/etcd/hosting/streamSnapshot.ts"

const engine = { username: "coterie", password: Redacted.make("secret"), password_file: "password" }

for (const { available, name, program } of requireVersions("etcd", "the agents' account"))
  it.live.skipIf(!available)(`${name} gets the agents' user, which outlasts a tenant's setup of authentication`, () =>
    Effect.gen(function* () {
      const [{ url }] = (yield* startEtcdCluster({ nodes: 1, program })).nodes
      const call = (path, body = {}, headers = {}) =>
        Effect.promise(async () => {
          const response = await fetch(`${url}/v3/auth/${path}`, {
            method: "POST",
            headers,
            body: JSON.stringify(body)
          })
          assert.isTrue(response.ok, path)
          return response.json()
        })
      const add = addAccount({ engine, key: "backend" }, url)
      assert.deepStrictEqual([yield* add, yield* add], [[], []])
      yield* call("user/add", { name: "root", password: "other" })
      yield* call("role/add", { name: "root" })
      yield* call("user/grant", { user: "root", role: "root" })
      yield* call("enable")
      const { token } = yield* call("authenticate", { name: "coterie", password: "secret" })
      yield* call("user/list", {}, { authorization: token })
      assert.deepStrictEqual(yield* add, [])
      const snapshot = yield* streamSnapshot({ engine, key: "backend" }, url)
      assert.isNotEmpty(yield* Effect.promise(() => Array.fromAsync(snapshot)))
    })
  )
