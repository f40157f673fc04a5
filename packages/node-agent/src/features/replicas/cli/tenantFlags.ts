/** Reads `--client-ca` and `--max-size`. */
import { X509Certificate } from "node:crypto"

import { ByteSize, Effect, FileSystem, Option } from "effect"

import { usageError } from "../../../cli/exit.ts"
import { readArmoured } from "../../../config/files/readArmoured.ts"
import { Refused } from "../../../hosting/replicaFailure.ts"
import { checkClientCa } from "../tenants/clientCaFile.ts"

export interface TenantFlags {
  readonly clientCa: string | undefined
  readonly maxSize: string | undefined
}

const derBytesMax = 65_536

/** Fails unless the file is exactly one certificate in DER. */
const readDer = Effect.fnUntraced(function* (path: string) {
  const files = yield* FileSystem.FileSystem
  yield* Effect.filterOrFail(files.stat(path), ({ size, type }) => type === "File" && size <= derBytesMax)
  const bytes = yield* files.readFile(path)
  const certificate = Effect.try(() => new X509Certificate(bytes))
  return String(yield* Effect.filterOrFail(certificate, ({ raw }) => raw.equals(bytes)))
})

const toPem = "give certificates in PEM, or a single one in DER; openssl pkcs7 -print_certs converts a .p7b bundle"

const readCa = (path: string) =>
  readDer(path).pipe(
    Effect.catch(() => readArmoured(path)),
    Effect.mapError((why) => (/^is not (UTF-8 )?text/.test(why) ? `is no text file; ${toPem}` : why)),
    Effect.mapError((why) => new Refused({ message: `${path} ${why}` })),
    Effect.flatMap((text) => checkClientCa(path, text)),
    Effect.mapError(({ message }) => usageError(`--client-ca: ${message}`))
  )

/** In any case, and with or without the B, as Kubernetes writes it. An `i` makes the unit binary. */
const bytesIn = (text: string): Option.Option<number> => {
  const [, number, prefix = "", binary] = /^(\d+(?:\.\d+)?) *([kmgtp])(i)?b?$/.exec(text.trim().toLowerCase()) ?? []
  return number === undefined
    ? Option.flatMap(ByteSize.fromString(text), ByteSize.toNumber)
    : Option.some(Math.round(Number(number) * (binary === undefined ? 1000 : 1024) ** ("kmgtp".indexOf(prefix) + 1)))
}

const readSize = (text: string) =>
  Effect.mapError(Effect.fromOption(bytesIn(text)), () =>
    usageError(`--max-size must be a number with a unit, such as 500MiB or 2GB, not ${JSON.stringify(text)}`)
  )

/** Only the flags that are given appear, so the other settings stay as they are. `none` is null. */
export const readTenantFlags = Effect.fnUntraced(function* ({ clientCa, maxSize }: TenantFlags) {
  return {
    ...(clientCa !== undefined && { clientCa: clientCa === "none" ? null : yield* readCa(clientCa) }),
    ...(maxSize !== undefined && { maxBytes: maxSize === "none" ? null : yield* readSize(maxSize) })
  }
})
