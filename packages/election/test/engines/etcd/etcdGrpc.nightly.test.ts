/** Members whose JSON gateway cannot be used: HTTP is served elsewhere, or the gateway refuses the client's certificate. */
import { httpAnswer, requireVersions, selfSigned, startEtcdCluster, type TlsFiles } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Redacted, Schedule } from "effect"

import { driverAt, type Options } from "../../support/etcdDrivers.ts"
import { present } from "../../support/present.ts"

const timing = {
  statusTimeout: Duration.seconds(3),
  probeTimeout: Duration.seconds(3),
  transferTimeout: Duration.seconds(10),
  verifyWindow: Duration.seconds(15)
} satisfies Options

const post = (url: string, tls: TlsFiles, path: string, body: object) =>
  httpAnswer(url + path, { method: "POST", body: JSON.stringify(body), tls })

const newest = present(requireVersions("etcd", "etcd without a gateway").at(-1))
// 3.4 knows no --listen-client-http-urls.
const isAbleTo = newest.available && !newest.name.startsWith("etcd 3.4")

describe.skipIf(!isAbleTo)(`${newest.name}, asked over gRPC where its gateway does not help`, () => {
  it.live("reads a member at a port without HTTP, also without TLS", () =>
    Effect.gen(function* () {
      const { nodes } = yield* startEtcdCluster({ program: newest.program, nodes: 1, separateHttp: true })
      const groups = yield* driverAt(present(nodes[0]).clientUrl, timing)
      assert.include(yield* groups.status("default"), { self: "n1", leader: "n1" })
      assert.isAbove(Duration.toMillis(yield* groups.probe("default", "n1")), 0)
    }).pipe(Effect.scoped)
  )

  // An answer's body and trailers arrive together about once in 150 calls.
  it.live("loses no answer in a thousand readings", () =>
    Effect.gen(function* () {
      const { certificate, files, key } = yield* selfSigned
      const { program } = newest
      const { nodes } = yield* startEtcdCluster({ program, nodes: 1, tls: files, separateHttp: true })
      const tls = { ca: certificate, cert: certificate, key: Redacted.make(key) }
      const groups = yield* driverAt(present(nodes[0]).clientUrl, { ...timing, tls })
      for (let reading = 0; reading < 1000; reading++) assert.lengthOf((yield* groups.status("default")).voters, 1)
    }).pipe(Effect.scoped)
  )

  it.live("hands over where HTTP has a port of its own, and to the user of a certificate", () =>
    Effect.gen(function* () {
      const { certificate, files, key } = yield* selfSigned
      const server = { ...files, authority: files.certificate, verifyClient: true }
      const { nodes } = yield* startEtcdCluster({ program: newest.program, tls: server, separateHttp: true })
      const tls = { ca: certificate, cert: certificate, key: Redacted.make(key) }
      const at = (url: string, options: Options = {}) => driverAt(url, { ...timing, tls, ...options })
      const leader = Effect.gen(function* () {
        const one = yield* at(present(nodes[0]).clientUrl)
        const { leader } = yield* one.status("default")
        return nodes.find(({ id }) => id === leader) ?? (yield* Effect.fail("no leader yet"))
      }).pipe(Effect.retry({ schedule: Schedule.spaced("100 millis"), times: 100 }))
      const targetOf = (id: string) => present(nodes.find((node) => node.id !== id)).id

      const first = yield* leader
      const beside = yield* at(first.url)
      const replicas = yield* beside.reachability("default")
      assert.deepStrictEqual(
        [...replicas.values()].map(({ reachable }) => reachable),
        [true, true, true]
      )
      assert.strictEqual((yield* beside.transferLeadership("default", targetOf(first.id)))._tag, "Moved")

      // From here on the certificate's CommonName, 127.0.0.1, is a user.
      yield* Effect.promise(async () => {
        for (const name of ["root", "127.0.0.1"]) {
          await post(first.url, server, "/v3/auth/user/add", { name, password: "s3cret" })
          await post(first.url, server, "/v3/auth/user/grant", { user: name, role: "root" })
        }
        assert.strictEqual((await post(first.url, server, "/v3/auth/enable", {})).status, 200)
      })
      const refused = yield* Effect.flip((yield* at(first.url)).status("default"))
      assert.strictEqual(refused.reason._tag, "Unauthorized")
      assert.include(refused.message, "without a CommonName")

      for (const auth of [undefined, { username: "root", password: Redacted.make("s3cret") }]) {
        const now = yield* leader
        const groups = yield* at(now.clientUrl, auth === undefined ? {} : { auth })
        assert.strictEqual((yield* groups.transferLeadership("default", targetOf(now.id)))._tag, "Moved")
      }
    }).pipe(Effect.scoped)
  )
})
