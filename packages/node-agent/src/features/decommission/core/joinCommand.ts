/** The `coterie join` command for a new agent: the leading agent's settings, with the new agent's addresses. */
import { listed } from "@coterie/election/rules"

import { hostIn, portIn, withPlace } from "../../../core/agentAddress.ts"
import type { Peer } from "../../../peers/agents/core/ownList.ts"

export interface JoinFacts {
  /** The values that the leader's configuration sets, by key. Secrets are `***`. */
  readonly settings: ReadonlyMap<string, string>
  readonly leaderAddress: string
  readonly id: string
  readonly address: string
  /** The new agent's `membership.peers`, and its `election.voters` if the leader names any. */
  readonly peers: ReadonlyArray<Peer>
  readonly voters: ReadonlyArray<string>
  /** The new member's client address in each group. */
  readonly members: ReadonlyArray<{ readonly group: string; readonly clientAddress: string }>
}

/** Keys that describe one agent, or that the command sets itself. */
const isOwn = /^(node\.(id|advertise|zone|tags)|membership\.(peers|join)|election\.voters)(\.|$)/

/** Where the new agent reads a secret that the leader has in its configuration itself. */
const fileFor = (key: string) => `coterie.${key.replace(/^(membership|backend)\./, "")}`

/** The command, and what the operator must know about it. */
export const joinCommand = (facts: JoinFacts) => {
  const { address, id, peers, settings, voters } = facts
  if (settings.has("replicas.host.directory")) return joinLike(facts)
  const shared = [...settings].filter(([key]) => !isOwn.test(key))
  const secrets = shared.flatMap(([key, value]) => (value === "***" ? [key.replace(/\.\d+$/, "")] : []))
  const inline = [...new Set(secrets)].filter((key) => !settings.has(`${key}_file`))
  const values = [
    ...shared.flatMap(([key, value]) => (value === "***" ? [] : [`${key}=${moved(key, value, facts)}`])),
    ...inline.map((key) => `${key}_file=${fileFor(key)}`),
    ...(peers.some((peer) => peer.id === id) ? [] : [`node.advertise=${address}`]),
    ...(settings.has("election.voters.0") ? voters.map((voter, index) => `election.voters.${index}=${voter}`) : [])
  ]
  const files = shared.filter(([key]) => /(_file|\.tls\.(ca|cert|key))$/.test(key)).map(([, path]) => path)
  const unset = ["node.zone", "node.tags"].filter((key) => [...settings.keys()].some((one) => one.startsWith(key)))
  const hasBackend = settings.has("backend.kind") || settings.has("backends.0.kind")
  return {
    name: id,
    command: [
      "coterie",
      "join",
      id,
      ...peers.map((peer) => `--peer=${peer.id}${peer.address === undefined ? "" : `=${peer.address}`}`),
      ...values
    ],
    notes: [
      ...(files.length === 0 ? [] : [`The agent needs a copy of ${listed([...new Set(files)])}.`]),
      ...inline.map((key) => `Put the other agents' ${key} into the file ${fileFor(key)}.`),
      ...(unset.length === 0 && hasBackend
        ? []
        : [`Add its own ${listed(hasBackend ? unset : [...unset, "backend"])} to its file.`])
    ]
  }
}

/** A platform's profiles may hold secrets, so the command copies a file and names no value. */
const joinLike = ({ address, id, settings, voters }: JoinFacts) => ({
  name: id,
  command: [
    "coterie",
    "join",
    id,
    `--like=coterie-${settings.get("node.id") ?? "OTHER"}.yaml`,
    `--host=${hostIn(address) ?? id}`,
    ...(voters.includes(id) ? ["--voter"] : [])
  ],
  notes: ["--like takes the file of any running agent. The new machine needs the files that it names."]
})

/** The new agent listens as the leader does, moved to its own host and ports. */
const moved = (key: string, value: string, { address, leaderAddress, members, settings }: JoinFacts): string => {
  const [, engine] = /^(backend|backends\.\d+)\.url$/.exec(key) ?? []
  if (engine !== undefined) {
    const prefix = `${settings.get(`${engine}.name`)}/`
    const member = engine === "backend" ? members[0] : members.find(({ group }) => group.startsWith(prefix))
    if (member !== undefined) return withPlace(value, member.clientAddress)
  }
  const host = hostIn(address) ?? ""
  const isLeaders = hostIn(value) === hostIn(leaderAddress)
  if (engine !== undefined) return isLeaders ? withPlace(value, `${host}:${portIn(value)}`) : value
  if (!/^api\.|\.listen$/.test(key) || !/^[^/]+:[1-9]\d*$/.test(value)) return value
  const port = portIn(value) + portIn(address) - portIn(leaderAddress)
  // A name may resolve to loopback on its own machine.
  const listens = /^[\d.]+$|^\[/.test(host) ? host : "0.0.0.0"
  const staysLocal = key !== "peer.listen" && value.startsWith("127.")
  return isLeaders && !staysLocal ? `${listens}:${port}` : value.replace(/\d+$/, String(port))
}
