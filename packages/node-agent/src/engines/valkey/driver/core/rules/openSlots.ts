/** Slots whose key-by-key migration was left unfinished. */
import { fewOf, rule } from "@coterie/election/rules"

import { closeOpenSlots } from "../clusterView.ts"
import type { ClusterFacts, ClusterServer } from "../facts/ClusterFacts.ts"
import { type Answering, answers, moment, namesOf } from "../facts/serverFacts.ts"
import { slotsName } from "../facts/slotRanges.ts"
import { toRanges } from "../slots.ts"
import { clusterCommand } from "../valkeyCommands.ts"

type Primary = Answering<ClusterServer>

/** A slot on its way from its owner to another primary. */
interface Move {
  readonly slot: number
  readonly source: Primary
  readonly target: Primary
}

/**
 * The start of a remedy with `--cluster fix`. That also closes open slots: it gives one to the server with more of its
 * keys, and a source that loses a slot deletes the rest.
 */
export const beforeClusterFix = ({ answering }: ClusterFacts): string =>
  answering.some(({ node }) => node.openSlots.length > 0) ? "first finish moving the open slots, and then " : ""

/** An end may have failed over since the move began. */
const movesOf = ({ answering, ownerOf }: ClusterFacts, open: ReadonlyArray<Primary>): ReadonlyArray<Move> => {
  const byId = new Map(answering.map((server) => [server.id, server]))
  return open
    .flatMap(({ node }) => node.moves ?? [])
    .flatMap(({ slot, to }) => {
      const source = byId.get(ownerOf(slot) ?? "")
      const target = byId.get(byId.get(to)?.primaryId ?? to)
      return source === undefined || target === undefined || source === target ? [] : [{ slot, source, target }]
    })
}

/** A source that does not know of the move sends no client after the keys, and takes writes to them again. */
const reopen = ({ client }: ClusterFacts, { slot, source, target }: Move): ReadonlyArray<string> => {
  if (!target.node.openSlots.includes(slot))
    return [clusterCommand(client, target, `SETSLOT ${slot} IMPORTING ${source.id}`)]
  return source.node.openSlots.includes(slot)
    ? []
    : [clusterCommand(client, source, `SETSLOT ${slot} MIGRATING ${target.id}`)]
}

const halfMoved = (facts: ClusterFacts, open: ReadonlyArray<Primary>) => {
  const moves = movesOf(facts, open)
  const routes = new Set(moves.map(({ source, target }) => ` from ${source.name} to ${target.name}`))
  const [reopening, ...more] = moves.flatMap((move) => reopen(facts, move))
  const slots = [...new Set(open.flatMap(({ node }) => node.openSlots))].toSorted((a, b) => a - b)
  const close = closeOpenSlots(facts.client, open[0]?.address ?? "")
  return {
    members: namesOf(open),
    // The keys on a target that has no slots yet are in no group.
    impairs: open.some(({ answer, node }) => node.slots.length === 0 && answer.summary.keys > 0)
      ? ("view" as const)
      : undefined,
    symptom: `a move key by key has left ${slotsName(toRanges(slots))} open${routes.size === 1 ? [...routes].join("") : ` on ${fewOf(namesOf(open))}`}${reopening === undefined ? "" : "; only one end knows of it"}`,
    advice:
      reopening === undefined
        ? `if no tool is moving them, ${close}`
        : `clients do not find the keys that have moved, so tell the other end (${reopening}${more.length === 0 ? "" : ", and likewise for each slot"}); after that, if no tool is moving them, ${close}`
  }
}

const unawareReplicas = ({ shards }: ClusterFacts, open: ReadonlyArray<ClusterServer>) => {
  const members = shards
    .filter(({ primary }) => open.includes(primary))
    .flatMap(({ replicas }) => namesOf(replicas.filter((one) => answers(one) && one.node.openSlots.length === 0)))
  const symptom = `a failover to ${fewOf(members)} would hide the keys that have moved out of open slots`
  return { members, level: "note", impairs: "copy", symptom, advice: undefined } as const
}

export const openSlots = rule({
  code: "valkey.openSlots",
  level: "problem",
  lasts: moment,
  detect: (facts: ClusterFacts) => {
    // Valkey's replicas show the open slots of their primaries.
    const open = facts.answering.filter(({ node, primaryId }) => node.openSlots.length > 0 && primaryId === undefined)
    return [halfMoved(facts, open), unawareReplicas(facts, open)].filter(({ members }) => members.length > 0)
  },
  summary: ({ symptom }) => symptom,
  remedy: ({ advice }) => advice,
  page: {
    meaning:
      "A move key by key was left half done. Commands on several keys may fail in these slots, and no other slot can move. If only one end knows of the move, clients don't find the keys that have moved. A note names the replicas that don't know of it either.",
    seen: "A primary's own line of `CLUSTER NODES` shows slots that it is migrating or importing.",
    remedy:
      "If only one end knows of the move, first run the `CLUSTER SETSLOT` of the finding. Move the remaining keys to the target with `CLUSTER GETKEYSINSLOT` and `MIGRATE ... REPLACE`. Only then run `--cluster fix`, which may delete the keys that are still on the source."
  }
})
