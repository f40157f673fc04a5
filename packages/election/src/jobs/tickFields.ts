import { DateTime } from "effect"

import type { Tick } from "./core/ticks.ts"

export const fieldsOf = ({ atMillis, job }: Tick): { readonly job: string; readonly due: string } => ({
  job,
  due: DateTime.formatIso(DateTime.makeUnsafe(atMillis))
})
