/** The setup of the tests in which nodes leave a real cluster. */
import {
  type ChangingCluster,
  type NewPlace,
  requireEngine,
  startChangingCluster,
  startWriter
} from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

const minutes = 240_000

export const backend = ({ engine, nodes }: ChangingCluster, name: string) =>
  `backend: { kind: ${engine}, url: "${nodes.get(name)?.url}"${engine === "nats" ? ", system: { username: sys, password: sys }" : ""} }`

export const withNew = ({ clientAddress, name, peerAddress }: NewPlace) =>
  `--with ${name} --peer-port ${peerAddress.split(":")[1]} --client-port ${clientAddress.split(":")[1]} --host 127.0.0.1`

/** Runs the test on three nodes of the engine, under a writer that must lose nothing. */
export const on = (
  engine: ChangingCluster["engine"],
  name: string,
  test: (cluster: ChangingCluster) => Promise<void>
) =>
  it.live.skipIf(!requireEngine(engine, "decommission").available)(
    `${engine}: ${name}`,
    () =>
      Effect.gen(function* () {
        const cluster = yield* startChangingCluster(engine)
        const writer = yield* startWriter(cluster)
        yield* Effect.promise(() => test(cluster))
        assert.strictEqual((yield* writer.stop).lost, 0)
      }),
    minutes
  )

export const voters = ["n1", "n2", "n3"]
export const besideEach = (cluster: ChangingCluster) =>
  Object.fromEntries(voters.map((id) => [id, backend(cluster, id)]))
