/**
 * The mistakes that engines let an operator make: first through Coterie, then with the engine's own command. Each ruins
 * the cluster.
 */
import { setTimeout as pause } from "node:timers/promises"

import { type ChangingCluster, type ChangingEngine, httpAnswer, natsRequest } from "@coterie/tools-engines"
import { Effect } from "effect"

import { type Agents, until } from "./Agents.ts"

/** One mistake, and what came of it. */
export interface Mistake {
  readonly mistake: string
  readonly coterie: string
  readonly engine: string
}

type Attempt = (cluster: ChangingCluster, agents: Agents) => Promise<ReadonlyArray<Mistake>>

/** The first blocker that matches, from a command that must be refused. */
const refusal = async (agents: Agents, line: string, pattern: RegExp): Promise<string> => {
  const printed = await agents.run(line, 5)
  const blocker = printed.split("\n").find((text) => pattern.test(text))
  if (blocker === undefined) throw new Error(`coterie ${line} was refused for another reason:\n${printed}`)
  return `refuses: ${blocker.replace(/^.*?blocked: /, "").split(";")[0]}`
}

const post = (url: string, body: unknown, method: "DELETE" | "POST" = "POST") =>
  httpAnswer(url, { method, body: JSON.stringify(body), timeoutMillis: 5000 }).catch(() => ({
    status: 0,
    body: ""
  }))

const answered = ({ status }: { readonly status: number }) => (status === 0 ? "gives no answer" : `answers ${status}`)

/** Tries for longer than an election takes. */
const afterwards = async (write: () => Promise<{ readonly status: number }>): Promise<string> => {
  await pause(3000)
  return (await write()).status === 200 ? "writes go on" : "no write succeeds any more"
}

/** The leader first. */
const byRole = async (cluster: ChangingCluster, leads: (url: string) => Promise<boolean>) => {
  const nodes = ["n4", "n5", "n6"].map((name) => cluster.node(name))
  const index = (await Promise.all(nodes.map(({ url }) => leads(url)))).indexOf(true)
  const at = (offset: number) => cluster.node(`n${4 + ((index + offset) % 3)}`)
  return [at(0), at(1), at(2)] as const
}

const leadsRqlite = async (url: string) =>
  (await httpAnswer(`${url}/status?key=store.raft.state`)).body.includes("Leader")

const rqlite: Attempt = async (cluster, agents) => {
  const [leader, living, dead] = await byRole(cluster, leadsRqlite)
  await Effect.runPromise(dead.kill)
  const coterie = await refusal(agents, `decommission ${living.id} --allow-fewer`, /no quorum/)
  const answer = await post(`${leader.url}/remove`, { id: living.id }, "DELETE")
  const then = await afterwards(() => post(`${leader.url}/db/execute`, ["INSERT INTO writes VALUES (-1)"]))
  return [
    {
      mistake: "remove a living voter while another is dead",
      coterie,
      engine: `${answered(answer)}; ${then}`
    }
  ]
}

const etcdStatus = async (url: string) => {
  const { body } = await post(`${url}/v3/maintenance/status`, {})
  const field = (name: string) => new RegExp(`"${name}":\\s*"(\\d+)"`).exec(body)?.[1]
  return { id: field("member_id"), leader: field("leader"), applied: Number(field("raftAppliedIndex")) }
}

const etcd: Attempt = async (cluster, agents) => {
  const [leader, living, hung] = await byRole(cluster, (url) => etcdStatus(url).then(({ id, leader }) => id === leader))
  const change = (verb: string, body: object) => post(`${leader.url}/v3/cluster/member/${verb}`, body)
  const place = await Effect.runPromise(cluster.place)
  const peerUrl = `http://${place.peerAddress}`
  await until(
    "etcd to admit a learner",
    async () => (await change("add", { peerURLs: [peerUrl], isLearner: true })).status === 200
  )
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
  await until(
    "the learner to catch up",
    async () => (await etcdStatus(learner.url)).applied >= (await etcdStatus(leader.url)).applied
  )
  const { id: ID } = await etcdStatus(learner.url)
  await Effect.runPromise(learner.kill)
  const replacing = agents.begin(`replace ${living.id} --with ${place.name}`)
  await until("Coterie to wait for the learner", () => replacing.printed().includes(`start ${place.name} now`))
  await agents.run(`replace ${living.id} --cancel`)
  const promotion = await change("promote", { ID })
  await until("etcd to remove the dead member", async () => (await change("remove", { ID })).status === 200)

  await Effect.runPromise(hung.pause)
  const coterie = await refusal(agents, `decommission ${living.id} --allow-fewer`, /no quorum/)
  // etcd notices a hang after some seconds, and trusts a member again 5 s after it has connected.
  await Effect.runPromise(hung.resume)
  await pause(10_000)
  const { id: livingId } = await etcdStatus(living.url)
  await Effect.runPromise(hung.pause)
  const removal = await change("remove", { ID: livingId })
  const then = await afterwards(() => post(`${leader.url}/v3/kv/put`, { key: btoa("k"), value: "" }))
  return [
    {
      mistake: "promote a learner that has died",
      coterie: `waits until ${place.name} is started`,
      engine: answered(promotion)
    },
    { mistake: "remove a living voter while another hangs", coterie, engine: `${answered(removal)}; ${then}` }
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
  const coterie = await refusal(agents, "decommission n6 --dead --allow-fewer", /destroys .*ONLY/)
  const answer = await natsRequest<{ success?: boolean }>(url, "$JS.API.SERVER.REMOVE", {
    user: "sys",
    body: { peer: "n6" }
  })
  await pause(5000)
  const left = await natsRequest<{ state: { messages: number } }>(url, "$JS.API.STREAM.INFO.ONLY").then(
    ({ state }) => `the stream has ${state.messages} of its 100 messages`,
    () => "the stream cannot be read any more"
  )
  return [
    {
      mistake: "remove a server with the only copy of a stream",
      coterie,
      engine: `answers success: ${answer.success}; ${left}`
    }
  ]
}

/** By engine; each needs the members n4 to n6. */
export const mistakes: Readonly<Record<ChangingEngine, Attempt>> = { rqlite, etcd, nats }
