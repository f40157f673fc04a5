/** Which of the addresses that the user gave belong to members. */
import type { EngineMember } from "@coterie/election"

import { plainHost } from "../../../engines/core/hosts.ts"

/** A plain host and a port. */
export interface Place {
  readonly host: string
  readonly port: number
}

/** The addresses by which a member is known. */
export const placesOf = ({ address, aliases = [], name }: EngineMember): ReadonlyArray<Place> =>
  [address ?? "", name, ...aliases].flatMap((text) => {
    const [, host, port] = /^(?:[a-z]+:\/\/)?(.+):(\d+)\/?$/i.exec(text) ?? []
    return host === undefined ? [] : [{ host: plainHost(host), port: Number(port) }]
  })

/**
 * The members that answer in `theirs`, and that `ours` does not list. Clusters may share names, and one member may have
 * several addresses.
 */
export const strangersIn = (
  theirs: ReadonlyArray<EngineMember>,
  ours: ReadonlyArray<EngineMember>
): ReadonlyArray<string> =>
  theirs
    .filter((member) => member.silence === undefined && !ours.some((own) => isSame(member, own)))
    .map(({ name }) => name)

const isSame = (one: EngineMember, other: EngineMember): boolean =>
  one.runId === undefined || other.runId === undefined ? one.name === other.name : one.runId === other.runId

/** The given places that are none of the known ones, under any address that their names have `resolved` to. */
export const unclaimed = <Given extends Place>(
  given: ReadonlyArray<Given>,
  known: ReadonlyArray<Place>,
  resolved: ReadonlyMap<string, ReadonlyArray<string>>
): ReadonlyArray<Given> => {
  const spellings = ({ host, port }: Place) => [host, ...(resolved.get(host) ?? [])].map((one) => `${one} ${port}`)
  const claimed = new Set(known.flatMap(spellings))
  return given.filter((place) => !spellings(place).some((one) => claimed.has(one)))
}
