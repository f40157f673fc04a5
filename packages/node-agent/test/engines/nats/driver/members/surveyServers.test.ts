import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import {
  type Link,
  surveyAddresses,
  surveyJetStream
} from "../../../../../src/engines/nats/driver/members/surveyServers.ts"

/** The answers of two servers to JSZ and VARZ in one. Charts give the servers of every cluster the same names. */
const answersOf = (domain: string, port: number) =>
  ["nats-0", "nats-1"].map((name) => ({
    server: { name, cluster: "nats", domain },
    data: {
      host: "0.0.0.0",
      port,
      cluster: {},
      meta_cluster: { leader: "nats-0", replicas: [{ name: "nats-1" }] }
    }
  }))

it.effect("a hub's survey leaves out a leaf cluster that answers first", () =>
  Effect.gen(function* () {
    const replies = [...answersOf("edge", 1), ...answersOf("hub", 2)].map((answer) => ({
      string: () => JSON.stringify(answer)
    }))
    const connection = { requestMany: async () => replies }
    const link = {
      options: { probeTimeout: Duration.seconds(1), statusTimeout: Duration.seconds(1) },
      connections: {
        use: (_key, _timeout, call) => Effect.promise(() => call(connection as never, undefined))
      }
    } as Link
    const local = { server_id: "A", server_name: "nats-1", version: "2.15.3", cluster: "nats", domain: "hub" }
    const reports = yield* surveyJetStream(link, local)
    assert.deepStrictEqual(
      reports.map(({ server }) => server.domain),
      ["hub", "hub"]
    )
    assert.deepStrictEqual(
      (yield* surveyAddresses(link, reports)).map(({ data }) => data.port),
      [2, 2]
    )
  })
)
