/** The mistakes that engines let an operator make, and that Coterie must refuse. Each would ruin the cluster. */
import {
  askWith,
  type ChangingCluster,
  type ChangingEngine,
  clientOf,
  etcdClient,
  natsRequest
} from "@coterie/tools-engines"
import { Effect } from "effect"

import { retry, until } from "../harness/waiting.ts"
import type { Agents } from "./Agents.ts"

/** Rejects if Coterie lets a mistake pass. Returns each mistake, with what Coterie did. */
type Attempt = (cluster: ChangingCluster, agents: Agents) => Promise<ReadonlyArray<readonly [string, string]>>

/** The first blocker that matches, from a command that must be refused. */
const refusal = async (agents: Agents, line: string, pattern: RegExp): Promise<string> => {
  const printed = await agents.run(line, 5)
  const blocker = printed.split("\n").find((text) => pattern.test(text))
  if (blocker === undefined) throw new Error(`coterie ${line} was refused for another reason:\n${printed}`)
  return `refuses: ${blocker.replace(/^.*?blocked: /, "").split(";")[0]}`
}

/** The leader first. */
const byRole = async (cluster: ChangingCluster) => {
  const nodes = ["n4", "n5", "n6"].map((name) => cluster.node(name))
  const index = (await Promise.all(nodes.map(clientOf(cluster.engine, 5000).leads))).indexOf(true)
  const at = (offset: number) => cluster.node(`n${4 + ((index + offset) % 3)}`)
  return [at(0), at(1), at(2)] as const
}

const rqlite: Attempt = async (cluster, agents) => {
  const [, living, dead] = await byRole(cluster)
  await Effect.runPromise(dead.kill)
  const refused = await refusal(agents, `decommission ${living.id} --allow-fewer`, /no quorum/)
  return [["remove a living voter while another is dead", refused]]
}

const etcd: Attempt = async (cluster, agents) => {
  const { call, status } = etcdClient(askWith({ timeoutMillis: 5000 }))
  const appliedAt = async (url: string) =>
    Number((await call<{ raftAppliedIndex: string }>(url, "maintenance/status")).raftAppliedIndex)
  const [leader, living, hung] = await byRole(cluster)
  const place = await Effect.runPromise(cluster.place)
  const peerUrl = `http://${place.peerAddress}`
  await retry(() => call(leader.url, "cluster/member/add", { peerURLs: [peerUrl], isLearner: true }))
  const peers = [leader, living, hung].map(({ id, ports }) => `${id}=http://127.0.0.1:${ports["peer"]}`)
  const learner = await Effect.runPromise(
    cluster.start(place, [
      "etcd",
      `--name=${place.name}`,
      ...["listen-peer", "initial-advertise-peer"].map((flag) => `--${flag}-urls=${peerUrl}`),
      ...["listen-client", "advertise-client"].map((flag) => `--${flag}-urls=${cluster.urlOf(place)}`),
      `--initial-cluster=${[...peers, `${place.name}=${peerUrl}`].join(",")}`,
      "--initial-cluster-state=existing"
    ])
  )
  await until("the learner to catch up", async () => (await appliedAt(learner.url)) >= (await appliedAt(leader.url)))
  const { id: ID } = await status(learner.url)
  await Effect.runPromise(learner.kill)
  const replacing = agents.begin(`replace ${living.id} --with ${place.name}`)
  await until("Coterie to wait for the learner", () => replacing.printed().includes(`start ${place.name} now`))
  await agents.run(`replace ${living.id} --cancel`)
  await retry(() => call(leader.url, "cluster/member/remove", { ID }))

  await Effect.runPromise(hung.pause)
  const refused = await refusal(agents, `decommission ${living.id} --allow-fewer`, /no quorum/)
  return [
    ["promote a learner that has died", `waits until ${place.name} is started`],
    ["remove a living voter while another hangs", refused]
  ]
}

const nats: Attempt = async (cluster, agents) => {
  const { url } = cluster.node("n4")
  const config = { name: "ONLY", num_replicas: 1 }
  await natsRequest(url, "$JS.API.STREAM.CREATE.ONLY", {
    body: { ...config, placement: { tags: ["node:n6"] } }
  })
  await natsRequest(url, "$JS.API.STREAM.UPDATE.ONLY", { body: config })
  for (let message = 0; message < 100; message++) await natsRequest(url, "ONLY")
  await Effect.runPromise(cluster.node("n6").kill)
  await until("a meta leader", () => natsRequest(url, "$JS.API.STREAM.NAMES").then(() => true))
  const refused = await refusal(agents, "decommission n6 --dead --allow-fewer", /destroys .*ONLY/)
  return [["remove a server with the only copy of a stream", refused]]
}

/** By engine; each needs the members n4 to n6. */
export const mistakes: Readonly<Record<ChangingEngine, Attempt>> = { rqlite, etcd, nats }
