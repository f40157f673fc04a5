/** Round trips as a matrix that fits on a screen: many places are folded into zones, or into runs of names. */
import type { RttLink } from "../../src/features/locality/responses.ts"
import { byName } from "../kit.ts"

/** An end of a link. */
export interface Place {
  readonly place: string
  readonly name: string
  readonly zone: string | undefined
  /** Its node does not answer, so its round trips are from before that. */
  readonly isDown: boolean
}

/** A row or a column: one place, or several. */
export interface Band {
  readonly label: string
  readonly places: ReadonlyArray<Place>
}

/** Rows and columns at most. */
const bandsMax = 16

/** The places as at most `bandsMax` bands, ordered by zone and name. */
export const bandsOf = (places: ReadonlyArray<Place>): ReadonlyArray<Band> => {
  const sorted = places.toSorted((a, b) => byName(a.zone ?? "", b.zone ?? "") || byName(a.name, b.name))
  if (sorted.length <= bandsMax) return sorted.map((place) => ({ label: place.name, places: [place] }))
  const zones = Map.groupBy(sorted, ({ zone }) => zone ?? "no zone")
  if (zones.size > 1 && zones.size <= bandsMax) return [...zones].map(([label, inZone]) => ({ label, places: inZone }))
  const size = Math.max(10, Math.ceil(sorted.length / bandsMax))
  return [...Map.groupBy(sorted, (_, index) => Math.floor(index / size)).values()].map((run) => ({
    label: run.length === 1 ? (run[0]?.name ?? "") : `${run[0]?.name} – ${run.at(-1)?.name}`,
    places: run
  }))
}

/** Whether all round trips of the band are old. */
export const isOld = ({ places }: Band): boolean => places.every(({ isDown }) => isDown)

/** The links from one band to another. A link that only its other end measured counts too. */
export const linksBetween = (links: ReadonlyArray<RttLink>) => {
  const from = new Map(
    [...Map.groupBy(links, (link) => link.from)].map(([place, row]) => [
      place,
      new Map(row.map((link) => [link.to, link]))
    ])
  )
  return (row: Band, column: Band): ReadonlyArray<RttLink> =>
    row.places.flatMap(({ place: a }) =>
      column.places.flatMap(({ place: b }) => (a === b ? [] : (from.get(a)?.get(b) ?? from.get(b)?.get(a) ?? [])))
    )
}

/** The link with the median round trip. */
export const medianOf = (links: ReadonlyArray<RttLink>): RttLink | undefined =>
  links.toSorted((a, b) => a.p50Ms - b.p50Ms)[Math.floor(links.length / 2)]
