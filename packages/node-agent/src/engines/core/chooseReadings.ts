/**
 * Chooses the reading of each engine: this agent's own, else another agent's, else the quick one from the observed
 * groups.
 */
import type { EngineReading } from "@coterie/election"

import { unreadable } from "./rules/reading.ts"

/** An engine's reading, as agents exchange it. */
export interface NamedReading {
  readonly name: string
  readonly label?: string | undefined
  readonly reading: EngineReading
}

/** An engine beside this agent. With neither `reading` nor `failure`, it has no reader. */
export interface OwnReading extends Omit<NamedReading, "reading"> {
  readonly reading?: EngineReading | undefined
  readonly failure?: string | undefined
}

/** The groups of one engine, as all agents observe them. */
export interface GroupsSeen {
  /** The engine beside this agent; empty for groups that only other agents have. */
  readonly name: string
  readonly reading: EngineReading
  /** The agents beside each member, also those that are gone. */
  readonly agents: ReadonlyMap<string, ReadonlyArray<string>>
  /** The alarms that the local replicas show, by group. */
  readonly alarms?: ReadonlyMap<string, ReadonlyArray<string> | undefined>
  /** This agent failed to read these groups, and reports that by itself. */
  readonly hasFailedHere: boolean
}

/** A reading, and the groups that belong to the same engine. */
export interface ChosenReading extends NamedReading {
  readonly seen: GroupsSeen | undefined
  /** The reading is made of the groups, so it holds what all agents know already. */
  readonly isOfGroups: boolean
}

const sharesMember = (one: EngineReading, other: EngineReading): boolean =>
  one.members.some(({ name }) => other.members.some((member) => member.name === name))

const isOf = (seen: GroupsSeen, own: ReadonlyArray<OwnReading>, { name, reading }: NamedReading): boolean => {
  const local = own.find((engine) => engine.name === seen.name)
  // Two engines may give their members the same names.
  return local !== undefined && local.failure === undefined ? name === seen.name : sharesMember(seen.reading, reading)
}

/** The engines that were read. */
export const successesOf = (own: ReadonlyArray<OwnReading>): ReadonlyArray<NamedReading> =>
  own.flatMap(({ label, name, reading }) => (reading === undefined ? [] : [{ name, label, reading }]))

/** The agents that may have a reading of an engine that this agent cannot read. */
export const lendersFor = (own: ReadonlyArray<OwnReading>, seen: ReadonlyArray<GroupsSeen>): ReadonlyArray<string> =>
  seen
    .filter(({ name }) => !own.some((engine) => engine.name === name && engine.failure === undefined))
    .filter((groups) => !successesOf(own).some((known) => isOf(groups, own, known)))
    .flatMap(({ agents, reading }) =>
      reading.members.flatMap(({ name, silence }) => (silence === undefined ? (agents.get(name) ?? []) : []))
    )

export interface Readings {
  /** This agent's id. */
  readonly self: string
  readonly own: ReadonlyArray<OwnReading>
  readonly borrowed: ReadonlyArray<NamedReading>
  readonly seen: ReadonlyArray<GroupsSeen>
}

/** One reading for each engine, and one more for each failure of this agent that would go unreported. */
export const chooseReadings = ({ borrowed, own, seen, self }: Readings): ReadonlyArray<ChosenReading> => {
  const read = successesOf(own)
  const known = [...read, ...borrowed.filter(({ name }) => !read.some((engine) => engine.name === name))]
  const ofGroups = seen.filter((groups) => !known.some((engine) => isOf(groups, own, engine)))
  const unreported = own.flatMap(({ failure, label, name }) =>
    failure === undefined || seen.some((groups) => groups.name === name && groups.hasFailedHere)
      ? []
      : [{ name, label, reading: unreadBy(self, failure), seen: undefined, isOfGroups: false }]
  )
  return [
    ...unreported,
    ...known.map((engine) =>
      Object.assign({}, engine, { seen: seen.find((groups) => isOf(groups, own, engine)), isOfGroups: false })
    ),
    ...ofGroups.map((groups) => ({
      name: groups.name,
      label: own.find(({ name }) => name === groups.name)?.label,
      reading: groups.reading,
      seen: groups,
      isOfGroups: true
    }))
  ]
}

const unreadBy = (agent: string, detail: string): EngineReading => ({
  members: [],
  groups: [],
  findings: unreadable({ summary: `agent ${agent} cannot read its engine: ${detail}` }),
  unchecked: []
})
