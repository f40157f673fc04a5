/** NATS JetStream, beside each server's `/healthz`, and `nats server check` where that program is installed. */
import { httpAnswer, locateCommand } from "@coterie/tools-engines"

import { linesOf, runCommand } from "../../harness/runCommand.ts"
import { demand, retry } from "../../harness/waiting.ts"
import type { Access, Engine, Fault, Servers } from "../Engine.ts"
import { commonFaults, diskFull, killed, largeValue, raftLayouts, restarted, wrongPassword } from "../faults.ts"
import { password, type Server } from "../Server.ts"
import { monitorOf, serverArguments } from "./nats/configuration.ts"
import { configure, request, stream } from "./nats/requests.ts"
import { scenes } from "./nats/scenes.ts"

/** ORDERS is on n1, n2 and n3. The only copy of LOGS is on n3. */
const orders = stream("ORDERS", 3, "first-three")
const logs = stream("LOGS", 1, "n3")

const publishAndGet =
  (name: string): Access =>
  async (via, value) => {
    const { seq } = await request<{ seq: number }>(via, name, value)
    const { message } = await request<{ message: { data: string } }>(via, `$JS.API.STREAM.MSG.GET.${name}`, {
      seq
    })
    demand(atob(message.data) === value, `${name} has another message at ${seq}`)
  }

const healthz = async (server: Server) => {
  const { body, status } = await httpAnswer(`http://${monitorOf(server)}/healthz`)
  demand(status === 200, `/healthz answered ${status} ${body}`)
}

const clusterOf = async (via: Server) => {
  type Cluster = { leader: string; replicas: ReadonlyArray<{ name: string; current: boolean }> }
  return (await request<{ cluster: Cluster }>(via, "$JS.API.STREAM.INFO.ORDERS")).cluster
}

/** A server may pass `/healthz` before its copies have caught up. */
const settle = async (servers: Servers) => {
  await Promise.all(servers.map(healthz))
  const laggard = (await clusterOf(servers[0])).replicas.find(({ current }) => !current)
  demand(laggard === undefined, `${laggard?.name} has not caught up with ORDERS`)
}

/** Only the consumer's leader answers this in full. */
const reachConsumer: Access = async (via) => {
  const { cluster } = await request<{ cluster?: { leader?: string } }>(via, "$JS.API.CONSUMER.INFO.ORDERS.billing")
  demand(cluster?.leader !== undefined, "the consumer has no leader")
}

const ownFaults: ReadonlyArray<Fault> = [
  { name: "only copy of a stream killed", pairs: "first", inject: ({ servers }) => killed(servers[2]) },
  restarted("restarted without JetStream", { hasJetStream: false }, { words: "JetStream" }),
  {
    name: "stream full, and discards new messages",
    pairs: "first",
    inject: async ({ leader }) => {
      const limited = { ...logs, max_msgs: 1, discard: "new" }
      await configure(leader, "UPDATE", limited)
      return {
        members: [],
        words: "LOGS.*(full|limit|max)|(full|limit|max).*LOGS",
        refusesWrites: true,
        repair: () => retry(() => configure(leader, "UPDATE", logs))
      }
    }
  },
  {
    name: "account's storage used up",
    inject: async ({ leader }) => {
      await configure(leader, "CREATE", stream("LARGE", 1))
      // Ever smaller messages fill the last bytes.
      for (let size = largeValue.length; size >= 1;) {
        const isStored = await request(leader, "LARGE", largeValue.slice(0, size)).then(
          () => true,
          () => false
        )
        if (!isStored) size /= 4
      }
      return {
        members: [],
        words: "account.*(storage|limit)|storage.*(account|limit|used)",
        refusesWrites: true,
        repair: () => remove(leader, "LARGE")
      }
    }
  },
  {
    name: "two of a stream's three copies on one host",
    layout: { hosts: "12314", zones: "abcad" },
    inject: async ({ leader }) => {
      await configure(leader, "CREATE", stream("CROWDED", 3, "crowded"))
      await retry(() => configure(leader, "UPDATE", stream("CROWDED", 3)))
      return { members: ["n1", "n4"], words: "host.*CROWDED", repair: () => remove(leader, "CROWDED") }
    }
  }
]

const remove = (via: Server, name: string) => retry(() => request(via, `$JS.API.STREAM.DELETE.${name}`))

/** What `nats server check` prints if it fails. */
const check = async ({ address, tls }: Server, words: string, prefix = ""): Promise<ReadonlyArray<string>> => {
  const trust = tls === undefined ? "" : ` --tlsca=${tls.certificate}`
  const command = `nats --server=${address} --timeout=3s${trust} server check ${words} --format=nagios`
  const outcome = await runCommand(command.split(" "), 20_000)
  return outcome.code === 0 ? [] : linesOf(outcome).map((line) => prefix + line.replace(/ \|.*/, ""))
}

const serverChecks = async (servers: Servers, entry: Server): Promise<ReadonlyArray<string>> => {
  if (locateCommand("nats") === undefined) return []
  // The default limits on latency would complain of a busy machine.
  const limits = ["connect", "rtt", "req"].map((what) => `--${what}-warn=3s --${what}-critical=3s`).join(" ")
  const peers = "--peer-lag-critical=100 --peer-seen-critical=5s"
  const lines = await Promise.all([
    ...servers.map((server) =>
      check(server, `connection --user=coterie --password=${password} ${limits}`, `${server.name}: `)
    ),
    check(entry, "jetstream"),
    check(
      entry,
      `meta --user=sys --password=${password} --expect=${servers.length} --lag-critical=100 --seen-critical=5s`
    ),
    check(entry, `stream --stream=ORDERS --peer-expect=3 ${peers}`),
    check(entry, "stream --stream=LOGS")
  ])
  return lines.flat()
}

/** NATS with two streams and a consumer, in an account with 16 MB of storage. Coterie has the system account too. */
export const nats: Engine = {
  kind: "nats",
  schemes: ["nats", "tls"],
  login: "system",
  hasZones: true,
  ...raftLayouts,
  faults: [
    ...commonFaults,
    wrongPassword,
    diskFull("follower", (via) => request(via, "ORDERS", largeValue)),
    ...ownFaults
  ],
  scenes,
  serverArguments,
  prepare: async (servers) => {
    await Promise.all(servers.map(healthz))
    const [first] = servers
    for (const config of [orders, logs]) await configure(first, "CREATE", config)
    const config = { durable_name: "billing", ack_policy: "explicit" }
    await request(first, "$JS.API.CONSUMER.CREATE.ORDERS.billing", { stream_name: "ORDERS", config })
  },
  settle,
  roles: async (servers) => {
    const cluster = await clusterOf(servers[0])
    const leader = servers.find(({ name }) => name === cluster.leader) ?? servers[0]
    const [n1, n2, , ...others] = servers
    return { leader, followers: [n2, n1, ...others].filter((server) => server !== leader) }
  },
  // A change of a stream needs the meta group, as creating a consumer does.
  data: [publishAndGet("ORDERS"), publishAndGet("LOGS"), reachConsumer, (via) => configure(via, "UPDATE", orders)],
  complaints: async (servers, entry) => {
    const unhealthy = servers.map((server) =>
      healthz(server).then(
        () => [],
        (error: unknown) => [`${server.name}: ${String(error)}`]
      )
    )
    return [...(await Promise.all(unhealthy)).flat(), ...(await serverChecks(servers, entry))]
  }
}
