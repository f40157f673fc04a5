/** Where a member's command line, which `/debug/vars` shows, contradicts its cluster. etcd ignores most such flags once it has a data folder. */
import type { Finding } from "../../../EngineReading.ts"
import type { ClusterView, RunningMember } from "../../raft/core/clusterView.ts"
import { flagsIn } from "../../raft/core/flagsIn.ts"
import { listed, namesOf } from "../../raft/core/raftReading.ts"
import type { EtcdData, EtcdState } from "../EtcdSurvey.ts"

type View = ClusterView<EtcdState>

type Flags = EtcdData["flags"]
type Ports = EtcdData["ports"]

interface Started {
  readonly member: RunningMember<EtcdState>
  readonly words: Readonly<Record<string, string>>
}

/** The flags that the rules know. */
export const flagsOf = (words: ReadonlyArray<string>): Readonly<Record<string, string>> => {
  const { "auth-token": token, ...flags } = flagsIn(words, {
    name: "value",
    "initial-cluster": "value",
    "initial-advertise-peer-urls": "value",
    "force-new-cluster": "switch",
    "auth-token": "value",
    "auto-compaction-mode": "value",
    "auto-compaction-retention": "value",
    "client-cert-auth": "switch",
    "election-timeout": "value",
    "heartbeat-interval": "value",
    "max-request-bytes": "value",
    "max-txn-ops": "value"
  })
  // The type of the tokens is followed by the files of their keys.
  return token === undefined ? flags : { ...flags, "auth-token": token.replace(/,.*/s, "") }
}

const startedOf = ({ running }: View, flags: Flags): ReadonlyArray<Started> =>
  running.map((member) => ({ member, words: flags.get(member.id) ?? {} }))

const valuesOf = (words: Started["words"], flag: string): ReadonlyArray<string> =>
  words[flag]?.split(",") ?? []

const originOf = (url: string): string | undefined =>
  /^https?:/.test(url) ? URL.parse(url)?.origin : undefined

/** Entries of `--initial-cluster` that are no members. Most were removed in good order, so only an answer from one counts. */
const outsiders = ({ members }: View, all: ReadonlyArray<Started>) => {
  const entries = all
    .flatMap(({ words }) => valuesOf(words, "initial-cluster"))
    .map((entry) => [originOf(entry.slice(entry.indexOf("=") + 1)) ?? "", entry.split("=")[0] ?? ""] as const)
  return [...new Map(entries)]
    .map(([origin, name]) => ({ name, origin }))
    .filter(
      ({ name, origin }) =>
        origin !== "" && !members.some((member) => member.name === name || member.peerOrigin === origin)
    )
}

/** Members that were started with another peer URL than the listed one. That is harmless while the listed one leads to them. */
const moved = (all: ReadonlyArray<Started>) =>
  all.flatMap(({ member, words }) => {
    const own = valuesOf(words, "initial-advertise-peer-urls").flatMap((url) => originOf(url) ?? [])
    const { peerOrigin: origin } = member
    return origin === undefined || own.length === 0 || own.includes(origin) ? [] : [{ member, origin, own }]
  })

/** The peer ports whose answers `flagFindings` needs; none if the flags fit the cluster. */
export const portsToAsk = (view: View, flags: Flags): ReadonlyArray<string> => [
  ...outsiders(view, startedOf(view, flags)).map(({ origin }) => origin),
  ...moved(startedOf(view, flags)).flatMap(({ origin, own }) => own.concat(origin))
]

/** What the command lines and those ports show. */
export const flagFindings = (view: View, flags: Flags, ports: Ports): ReadonlyArray<Finding> => {
  const all = startedOf(view, flags)
  const apart = split(view, all, ports)
  return apart.length > 0
    ? apart
    : [...stalePeerUrls(view, all, ports), ...removed(view, all), ...forced(view, all)]
}

const split = (view: View, all: ReadonlyArray<Started>, ports: Ports): ReadonlyArray<Finding> => {
  const { leader, members } = view
  const isSmall = members.length === 1
  const others = outsiders(view, all).filter(({ name, origin }) => {
    const { members: theirs, state } = ports.get(origin) ?? {}
    if (state !== "answers") return false
    // A port that demands a peer's certificate shows no list. A member's former address may now be a stranger's.
    if (theirs === undefined) return isSmall
    // Nodes that were restored with the default flags all have one id.
    const isOurs = theirs.every((one) =>
      members.some(({ id, name: own }) => id === one.id && own === one.name)
    )
    return !isOurs && theirs.some((member) => member.name === name)
  })
  if (leader === undefined || others.length === 0) return []
  const [here, there] = [listed(namesOf(members)), listed(namesOf(others))]
  return [
    {
      code: "etcd.split",
      level: "problem",
      members: isSmall ? namesOf(members) : [],
      impairs: "view",
      summary: isSmall
        ? `${here} runs as a cluster of its own: it shares no writes with ${there}, which its --initial-cluster names`
        : `the cluster of ${here} shares no writes with ${there}, which --initial-cluster names and which ${others.length === 1 ? "runs" : "run"} outside it`,
      remedy:
        "back up both sides, and keep clients on the side with the right data; then add each other node to that side anew, with an empty data folder and --initial-cluster-state=existing"
    }
  ]
}

/** The flag usually stays after a removal. But two members survive no loss, and are what a replacement leaves that has stopped halfway. */
const removed = (view: View, all: ReadonlyArray<Started>): ReadonlyArray<Finding> => {
  const { length } = view.members
  const names = namesOf(outsiders(view, all))
  if (names.length === 0 || all.every(({ words }) => valuesOf(words, "initial-cluster").length <= length))
    return []
  return [
    {
      code: "etcd.removed",
      level: length === 2 ? "problem" : "note",
      members: [],
      summary: `--initial-cluster names ${listed(names)}, which the cluster does not have as ${names.length === 1 ? "a member" : "members"}`,
      remedy:
        "to bring a removed member back, run etcdctl member add, set its old data folder aside as a backup, and start it with --initial-cluster-state=existing; otherwise update that flag"
    }
  ]
}

const stalePeerUrls = ({ leader }: View, all: ReadonlyArray<Started>, ports: Ports): ReadonlyArray<Finding> =>
  moved(all)
    .filter(
      ({ origin, own }) =>
        leader !== undefined &&
        ports.get(origin)?.state !== "answers" &&
        own.some((url) => ports.get(url)?.state === "answers")
    )
    .map(({ member: { id, name }, origin, own }) => ({
      code: "etcd.peerPortClosed",
      level: "problem",
      members: [name],
      summary: `${name} runs with the peer URL ${own.join(",")}, but the cluster still lists ${origin}, which does not answer from here`,
      remedy: `run etcdctl member update ${id} --peer-urls=${own.join(",")}`
    }))

const forced = (view: View, all: ReadonlyArray<Started>): ReadonlyArray<Finding> => {
  const dropped = listed(namesOf(outsiders(view, all)))
  return all
    .filter(({ words }) => words["force-new-cluster"] === "on")
    .map(({ member: { name } }) => ({
      code: "etcd.forcedCluster",
      level: view.members.length > 1 || dropped !== "" ? "problem" : "note",
      members: [name],
      summary: `${name} runs with --force-new-cluster, so each of its starts drops all other members`,
      remedy: `remove that flag before it restarts${dropped === "" ? "" : `, and keep the data of ${dropped}, which may have writes that it lacks`}`
    }))
}
