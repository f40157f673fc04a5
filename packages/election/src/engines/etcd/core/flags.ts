/**
 * The members' command lines, which `/debug/vars` shows. etcd ignores the flags about its cluster once it has a data
 * directory.
 */
import { flagsIn } from "../../raft/core/flagsIn.ts"
import type { EtcdData } from "../EtcdSurvey.ts"
import type { EtcdView } from "./EtcdFacts.ts"

type Flags = EtcdData["flags"] | undefined

/** The flags that all members should share. */
export const sharedFlags = {
  "auth-token": "value",
  "auto-compaction-mode": "value",
  "auto-compaction-retention": "value",
  "client-cert-auth": "switch",
  "election-timeout": "value",
  "heartbeat-interval": "value",
  "max-request-bytes": "value",
  "max-txn-ops": "value"
} as const

/** The flags that the rules know. */
export const flagsOf = (words: ReadonlyArray<string>): Readonly<Record<string, string>> => {
  const { "auth-token": token, ...flags } = flagsIn(words, {
    ...sharedFlags,
    name: "value",
    "initial-cluster": "value",
    "initial-advertise-peer-urls": "value",
    "force-new-cluster": "switch",
    "unsafe-no-fsync": "switch",
    "data-dir": "value",
    "wal-dir": "value"
  })
  // The type of the tokens is followed by the files of their keys.
  return token === undefined ? flags : { ...flags, "auth-token": token.replace(/,.*/s, "") }
}

/** The running members whose command lines were read. A load balancer may have passed the request to another member. */
export const withFlags = ({ members, running }: EtcdView, all: Flags) =>
  running.flatMap((member) => {
    const flags = all?.get(member.id)
    const isAnothers = members.some(({ id, name }) => id !== member.id && name === flags?.["name"])
    return flags === undefined || isAnothers ? [] : [{ member, flags }]
  })

const originOf = (url: string): string | undefined => (/^https?:/.test(url) ? URL.parse(url)?.origin : undefined)

/**
 * Entries of `--initial-cluster` that are no members. Most were removed in good order, so only an answer from one
 * counts.
 */
export const outsiders = (view: EtcdView, all: Flags) => {
  const entries = withFlags(view, all)
    .flatMap(({ flags }) => flags["initial-cluster"]?.split(",") ?? [])
    .map((entry) => [originOf(entry.slice(entry.indexOf("=") + 1)) ?? "", entry.split("=")[0] ?? ""] as const)
  return [...new Map(entries)]
    .map(([origin, name]) => ({ name, origin }))
    .filter(
      ({ name, origin }) =>
        origin !== "" && !view.members.some((member) => member.name === name || member.peerOrigin === origin)
    )
}

/**
 * Members that were started with another peer URL than the listed one. That is harmless while the listed one leads to
 * them.
 */
export const withOtherPeerUrls = (view: EtcdView, all: Flags) =>
  withFlags(view, all).flatMap(({ flags, member }) => {
    const own = flags["initial-advertise-peer-urls"]?.split(",").flatMap((url) => originOf(url) ?? []) ?? []
    const { peerOrigin: listedAt } = member
    return listedAt === undefined || own.length === 0 || own.includes(listedAt) ? [] : [{ member, listedAt, own }]
  })

/** The peer ports whose answers the rules need; none if the flags fit the cluster. */
export const portsToAsk = (view: EtcdView, all: Flags): ReadonlyArray<string> => [
  ...outsiders(view, all).map(({ origin }) => origin),
  ...withOtherPeerUrls(view, all).flatMap(({ listedAt, own }) => own.concat(listedAt))
]
