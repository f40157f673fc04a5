import { type AddressInfo, connect, createServer, type Socket } from "node:net"
import { join } from "node:path"

import { requireEngine, startEtcdCluster, startValkeyCluster } from "@coterie/tools-engines"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, FileSystem, Option } from "effect"

import { findableKinds, parseTarget } from "../../../src/direct/contact/core/target.ts"
import type { LoginFlags } from "../../../src/direct/contact/flags.ts"
import { makeContact } from "../../../src/direct/contact/makeContact.ts"
import { checkEngine } from "../../../src/direct/survey/checkEngine.ts"
import { probeAddresses } from "../../../src/direct/survey/probeAddresses.ts"
import { builtInEngines } from "../../../src/engines/builtIn.ts"

const none = Option.none()
const flags: LoginFlags = {
  username: none,
  passwordFile: none,
  credentialsFile: none,
  systemUsername: none,
  systemPasswordFile: none,
  systemCredentialsFile: none,
  tlsCa: none,
  tlsCert: none,
  tlsKey: none
}

const endpointsOf = (...addresses: ReadonlyArray<string>) => {
  const kinds = findableKinds(builtInEngines)
  const [first, ...others] = addresses.map((address) => {
    const target = parseTarget(address, kinds)
    if (typeof target === "string") throw new Error(target)
    return target
  })
  return {
    kinds,
    unfindable: "",
    targets: [first, ...others] as const,
    source: undefined,
    flags,
    defaults: []
  }
}

const contactAt = (...addresses: ReadonlyArray<string>) => {
  const endpoints = endpointsOf(...addresses)
  const limits = { timeout: Duration.seconds(20), deadlineMillis: Number.MAX_SAFE_INTEGER }
  return Effect.provide(makeContact(endpoints, endpoints.targets[0], limits), NodeServices.layer)
}

const refusalAt = (address: string) => Effect.map(Effect.flip(contactAt(address)), ({ detail }) => detail)

const listen = Effect.fnUntraced(function* (serve: (socket: Socket) => void) {
  const server = yield* Effect.acquireRelease(
    Effect.sync(() => createServer((socket) => serve(socket.on("error", () => {})))),
    (open) => Effect.sync(() => open.close())
  )
  yield* Effect.callback((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void)))
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
})

const slow = { timeout: 120_000 }

describe.skipIf(!requireEngine("etcd", "other ports of etcd").available)("etcd", () => {
  it.live(
    "is named at its peer port, and is read at one member behind a load balancer",
    () =>
      Effect.gen(function* () {
        const { nodes } = yield* startEtcdCluster()
        assert.include(
          yield* refusalAt(`127.0.0.1:${nodes[1].ports["peer"]}`),
          `is the peer port of etcd; try ${nodes[1].url}`
        )
        let turn = 0
        const balancer = yield* listen((socket) => {
          const member = connect(nodes[turn++ % 3].ports["client"], "127.0.0.1").on("error", () => {})
          socket.pipe(member).pipe(socket)
        })
        const { remarks, url } = yield* contactAt(balancer)
        assert.include(
          nodes.map((node) => node.url),
          url
        )
        assert.include(remarks.join(), "is a proxy in front of several members")
      }),
    slow
  )
})

describe.skipIf(!requireEngine("valkey", "a Unix socket of Valkey").available)("Valkey", () => {
  it.live(
    "is read through a Unix socket",
    () =>
      Effect.gen(function* () {
        const path = join(yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped(), "valkey.sock")
        yield* startValkeyCluster({ primaries: 1, extraConfiguration: () => `unixsocket ${path}` })
        const { judgement } = yield* checkEngine(yield* contactAt(`unix://${path}`))
        assert.deepStrictEqual(
          judgement.reading.members.map(({ silence }) => silence),
          [undefined]
        )
        assert.strictEqual(judgement.diagnosis.verdict, "ok")
      }).pipe(Effect.provide(NodeServices.layer)),
    slow
  )
})

it.live.each([
  ["/proxy/health", '\r\n{"health":"true"}', "is a gRPC proxy of etcd"],
  ["/metrics", "\r\netcd_server_has_leader 1\n", "is the metrics port of etcd"],
  ["/version", "Server: nginx/1.27\r\n\r\n", "is the proxy nginx"]
])(
  "a port that answers only %s is named",
  ([path, rest, sentence]) =>
    Effect.gen(function* () {
      const address = yield* listen((socket) =>
        socket.once("data", (request) =>
          socket.end(
            String(request).startsWith(`GET ${path} `) ? `HTTP/1.0 200 OK\r\n${rest}` : "HTTP/1.0 404 Not Found\r\n\r\n"
          )
        )
      )
      assert.include(yield* refusalAt(address), sentence)
    }),
  slow
)

const natsPort = listen((socket) => socket.end('INFO {"server_name":"n1"}\r\n'))

it.live(
  "a Unix socket among the given addresses is not passed on to an engine that takes none",
  () =>
    Effect.gen(function* () {
      const nats = yield* natsPort
      assert.deepStrictEqual((yield* contactAt(nats, "/run/valkey.sock")).urls, [`nats://${nats}`])
    }),
  slow
)

it.live(
  "a given address that cannot be read, or at which another engine answers, counts as unanswered",
  () =>
    Effect.gen(function* () {
      const nats = yield* natsPort
      const greeter = yield* natsPort
      const etcd = yield* listen((socket) =>
        socket.once("data", () =>
          socket.end('HTTP/1.0 200 OK\r\nAccess-Control-Allow-Origin: *\r\n\r\n{"etcdserver":"3.7.0"}')
        )
      )
      const findUnanswered = yield* probeAddresses(endpointsOf(nats, greeter, etcd), yield* contactAt(nats))
      const unanswered = yield* findUnanswered({ members: [], groups: [], findings: [], unchecked: [] })
      assert.deepStrictEqual(
        unanswered?.map(({ detail }) => detail.split(/;| \(/)[0]),
        [`NATS at ${greeter} cannot be read`, `${etcd} is etcd, not NATS`]
      )
    }).pipe(Effect.provide(NodeServices.layer)),
  slow
)
