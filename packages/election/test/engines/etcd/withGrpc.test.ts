import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { Unavailable } from "../../../src/ConsensusGroups.ts"
import type { EngineHttp, HttpAnswer, HttpQuestion, Silence } from "../../../src/engines/EngineHttp.ts"
import { withGrpc } from "../../../src/engines/etcd/withGrpc.ts"

const member = { origin: "http://127.0.0.1:2379", tls: undefined }
const question = (path: string): HttpQuestion => ({
  method: "POST",
  path,
  headers: {},
  body: "{}",
  timeout: Duration.seconds(1)
})
const status = question("/v3/maintenance/status")
const transfer = question("/v3/maintenance/transfer-leadership")

/** A member that answers the gateway's paths and gRPC's methods like this. */
const answering = (
  gateway: () => Effect.Effect<HttpAnswer, Silence>,
  grpc: () => Effect.Effect<HttpAnswer, Silence>
) => {
  const asked: Array<string> = []
  const ask: EngineHttp["ask"] = (_, { path }) =>
    Effect.suspend(() => {
      asked.push(path)
      return path.startsWith("/v3") ? gateway() : grpc()
    })
  const time: EngineHttp["time"] = (node, wanted) =>
    Effect.map(ask(node, wanted), (answer) => [Duration.millis(1), answer] as const)
  const broken = new Set<string>()
  return { asked, broken, http: withGrpc({ ask, time }, undefined, broken) }
}

const closed = () => Effect.fail(new Unavailable({ detail: "other side closed" }))
const plain = (code: number, body: string) => () => Effect.succeed({ status: code, body })
const grpc = () => Effect.succeed({ status: 200, body: "", grpc: { code: 0, message: "", frame: new Uint8Array(5) } })

it.effect("a member without a gateway is asked over gRPC, at once from the second question on", () =>
  Effect.gen(function* () {
    for (const none of [closed, plain(404, "404 page not found")]) {
      const { asked, http } = answering(none, grpc)
      yield* http.ask(member, status)
      yield* http.time(member, status)
      yield* http.ask(member, transfer)
      assert.deepStrictEqual(asked, [
        "/v3/maintenance/status",
        "/etcdserverpb.Maintenance/Status",
        "/etcdserverpb.Maintenance/Status",
        "/etcdserverpb.Maintenance/MoveLeader"
      ])
    }
  })
)

it.effect("a gateway that cannot reach its own gRPC port is told from a member without a leader", () =>
  Effect.gen(function* () {
    const cut = answering(plain(503, '{"code":14, "message":"write: broken pipe"}'), grpc)
    assert.strictEqual((yield* cut.http.ask(member, status)).status, 200)
    const leaderless = answering(plain(503, '{"code":14, "message":"etcdserver: no leader"}'), grpc)
    assert.strictEqual((yield* leaderless.http.ask(member, status)).status, 503)
    assert.deepStrictEqual([[...cut.broken], [...leaderless.broken]], [[member.origin], []])
  })
)

it.effect("a transfer that may have been done is not sent again", () =>
  Effect.gen(function* () {
    const { asked, http } = answering(closed, grpc)
    assert.strictEqual((yield* Effect.flip(http.ask(member, transfer)))._tag, "Unavailable")
    assert.deepStrictEqual(asked, ["/v3/maintenance/transfer-leadership"])

    let isUp = true
    const other = answering(closed, () => (isUp ? grpc() : closed()))
    yield* other.http.ask(member, status)
    isUp = false
    yield* Effect.flip(other.http.ask(member, transfer))
    assert.deepStrictEqual(other.asked.slice(2), ["/etcdserverpb.Maintenance/MoveLeader"])
  })
)

it.effect("a member that speaks neither is told by the gateway's answer", () =>
  Effect.gen(function* () {
    const { http } = answering(plain(400, "no"), plain(404, "not here"))
    assert.deepStrictEqual(yield* http.ask(member, status), { status: 400, body: "no" })
  })
)

it.effect("a member that has a gateway again is asked there", () =>
  Effect.gen(function* () {
    let has = false
    const { http } = answering(
      () => (has ? plain(200, "{}")() : closed()),
      () => (has ? closed() : grpc())
    )
    yield* http.ask(member, status)
    has = true
    assert.deepStrictEqual(yield* http.ask(member, status), { status: 200, body: "{}" })
  })
)
