/** A NATS cluster with a JetStream domain of its own, joined to a hub as leaf nodes, through the system account too. */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { type ChangingCluster, EngineProcess, freePorts, locate } from "@coterie/tools-engines"
import { Effect } from "effect"

import { until } from "../harness/waiting.ts"

/** For each server of the hub. The system chooses the port, as new servers copy the file of the first. */
export const hubConfiguration = `leafnodes { listen: "127.0.0.1:-1" }`

/** Starts three leaf servers, which end with the scope. They learn the hub's later servers from its first ones. */
export const startLeafCluster = Effect.fnUntraced(function* ({ directory }: ChangingCluster) {
  const logOf = (id: string) => readFileSync(join(directory, `${id}.log`), "utf8")
  const hub = /leafnode connections on (\S+)/.exec(logOf("n1"))?.[1]
  const ports = yield* Effect.promise(() => freePorts(3))
  const leaves = ports.map((port, index) => {
    const id = `edge${index + 1}`
    const file = join(directory, `${id}.conf`)
    writeFileSync(
      file,
      `server_name: ${id}
listen: "127.0.0.1:-1"
jetstream { store_dir: ${JSON.stringify(join(directory, "data", id))}, max_file: 64M, max_mem: 16M, domain: edge }
cluster { name: edge, listen: "127.0.0.1:${port}", routes: ${JSON.stringify(ports.map((one) => `nats://127.0.0.1:${one}`))} }
accounts { APP { jetstream: enabled }, SYS {} }
system_account: SYS
leafnodes { remotes: [{ url: "nats://sys:sys@${hub}", account: SYS }, { url: "nats://app:app@${hub}", account: APP }] }
`
    )
    const command = [locate("nats") ?? "nats-server", "-c", file] as const
    return new EngineProcess({ id, command, logPath: join(directory, `${id}.log`) })
  })
  yield* Effect.addFinalizer(() => Effect.promise(() => Promise.all(leaves.map((leaf) => leaf.kill()))))
  for (const leaf of leaves) leaf.start()
  const isJoined = ({ spec: { id } }: EngineProcess) =>
    /JetStream using domains/.test(logOf(id)) && /metadata leader/.test(logOf(id))
  yield* Effect.promise(() => until("the leaf cluster to join the hub", () => leaves.every(isJoined)))
})
