/** Reads `CLUSTER NODES`: how one server sees every node of its cluster. */
import type { ClusterNode } from "../ClusterSurvey.ts"
import { formatAddress, type SlotRange } from "./replies.ts"

/** The nodes, in the order of the reply. */
export const readClusterNodes = (reply: string): ReadonlyArray<ClusterNode> =>
  reply
    .split("\n")
    .map((line) => line.trim().split(" "))
    .filter((words) => words.length >= 8)
    .map(readLine)

/** The node that gave the reply. */
export const ownNode = (nodes: ReadonlyArray<ClusterNode>): ClusterNode | undefined =>
  nodes.find(({ flags }) => flags.includes("myself"))

const readLine = (words: ReadonlyArray<string>): ClusterNode => {
  const [id = "", endpoint = "", flags = "", primary, pingSent, , epoch, link, ...slots] = words
  const [, ip = "", port, busPort = 0] = /^([^@]*):(\d+)@(\d+)/.exec(endpoint) ?? []
  const moves = slots.flatMap((word) => {
    const [, slot, arrow, other = ""] = /^\[(\d+)-([<>])-(\w+)\]$/.exec(word) ?? []
    return slot === undefined ? [] : [{ slot: Number(slot), to: arrow === ">" ? other : id }]
  })
  return {
    id,
    address: ip === "" || Number(port) === 0 ? undefined : formatAddress(ip, Number(port)),
    busPort: Number(busPort),
    flags: flags.split(","),
    primaryId: primary === "-" ? undefined : primary,
    pingSentAt: Number(pingSent),
    epoch: Number(epoch),
    isConnected: link === "connected",
    slots: slots.filter((word) => !word.startsWith("[")).map(readRange),
    openSlots: moves.map(({ slot }) => slot),
    moves
  }
}

const readRange = (word: string): SlotRange => {
  const [first = 0, last = first] = word.split("-").map(Number)
  return { first, last }
}
