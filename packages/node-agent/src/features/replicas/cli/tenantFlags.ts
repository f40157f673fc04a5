/** Reads `--client-ca` and `--max-size`. */
import { ByteSize, Effect, Option } from "effect"

import { usageError } from "../../../cli/exit.ts"
import { readArmoured } from "../../../config/files/readArmoured.ts"
import { checkClientCa } from "../tenants/clientCaFile.ts"

export interface TenantFlags {
  readonly clientCa: string | undefined
  readonly maxSize: string | undefined
}

const readCa = (path: string) =>
  readArmoured(path).pipe(
    Effect.mapError((why) => `${path} ${why}`),
    Effect.flatMap((text) => checkClientCa(path, text)),
    Effect.mapError((why) => usageError(`--client-ca: ${why}`))
  )

const readSize = (text: string) =>
  Effect.mapError(Effect.fromOption(Option.flatMap(ByteSize.fromString(text), ByteSize.toNumber)), () =>
    usageError(`--max-size must be a number with a unit, such as 500MiB or 2GB, not ${JSON.stringify(text)}`)
  )

/** An agent of an earlier release refuses these fields, so only those that are given appear. `none` is null. */
export const readTenantFlags = Effect.fnUntraced(function* ({ clientCa, maxSize }: TenantFlags) {
  return {
    ...(clientCa !== undefined && { clientCa: clientCa === "none" ? null : yield* readCa(clientCa) }),
    ...(maxSize !== undefined && { maxBytes: maxSize === "none" ? null : yield* readSize(maxSize) })
  }
})
