import type { Change } from "./settings.ts"

/** A change for people, such as `locality.mode: advise -> act`. */
export const describeChange = ({ from = "not set", key, to = "not set" }: Change): string =>
  from === to ? `${key}: changed` : `${key}: ${from} -> ${to}`
