/**
 * One of three processes. Start each in its own terminal, with its own port first:
 *
 *     node main.ts 7001 7002 7003
 *     node main.ts 7002 7001 7003
 *     node main.ts 7003 7001 7002
 *
 * When they are ready, type a user and a room into any of them, such as `ann lobby`.
 */
import { createInterface } from "node:readline"

import { FilePromiseStore, HeartbeatLeaseTransport, LeasedQuorumElection } from "@coterie/election"
import { HeartbeatMembership } from "@coterie/membership"
import { HttpTransport } from "@coterie/membership/transport/http"
import { NodeRuntime } from "@effect/platform-node"
import { Console, Effect, Layer, Stream } from "effect"

import { join, ready, service } from "./service.ts"

const [port = "", ...others] = process.argv.slice(2)
const peers = [port, ...others].map((port) => ({ id: `n${port}`, address: `http://127.0.0.1:${port}` }))

const cluster = LeasedQuorumElection.layer().pipe(
  Layer.provide([HeartbeatLeaseTransport.layer, FilePromiseStore.layer(`votes-${port}.json`)]),
  Layer.provideMerge(HeartbeatMembership.layer({ cluster: "lobby", self: `n${port}`, peers })),
  Layer.provide(HttpTransport.layerListening({ listen: { port: Number(port) } }))
)

const program = Effect.gen(function* () {
  yield* ready
  yield* Console.log("ready")
  yield* Stream.runForEach(Stream.fromAsyncIterable(createInterface(process.stdin), String), (line) => {
    const [user = "", room = ""] = line.split(" ")
    return Effect.matchEffect(join(user, room), {
      onSuccess: (inbox) => Console.log(`inbox: ${inbox.join(", ")}`),
      onFailure: (error) => Console.log(`failed: ${String(error)}`)
    })
  })
})

NodeRuntime.runMain(Effect.provide(program, Layer.provide(service, cluster)))
