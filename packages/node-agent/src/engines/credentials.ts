/** The credentials and TLS files of an engine, as its driver takes them. */
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, Redacted, type Schema } from "effect"

import { AgentFailed } from "../AgentFailed.ts"
import type { FileSet } from "../config/files/FilesInUse.ts"
import { plainLines, readArmoured } from "../config/files/readArmoured.ts"
import type { Login, tlsKeys } from "../config/sections/engineKeys.ts"

/** Holds the last usable texts of the files, so that no connection is opened with a half-written pair. */
export const loadedTexts = Symbol("loadedTexts")

type Tls = NonNullable<Schema.Struct.Type<typeof tlsKeys>["tls"]> & { readonly [loadedTexts]?: FileSet }

/** An engine's section of the configuration. */
export type EngineLogin = Login & { readonly kind: string; readonly tls?: Tls | undefined }

/** Fails with `AgentFailed` if the password is in a file that has not been read. */
export const userOf = Effect.fnUntraced(function* (login: Login, key: string) {
  const { password, username } = login
  yield* refuseUnread(login, "password", key)
  return username === undefined || password === undefined ? undefined : { username, password }
})

/** `loadConfig` reads these files; a configuration that was made in code has the secret itself. */
export const refuseUnread = (login: Login, secret: "password" | "token", key: string) =>
  login[`${secret}_file`] !== undefined && login[secret] === undefined
    ? Effect.fail(
        new AgentFailed({
          key: `${key}.${secret}_file`,
          detail: `is read by loadConfig only; give ${secret} in code`
        })
      )
    : Effect.void

/** TLS towards an engine, with its files read. Fails with `AgentFailed`. */
export const readTls = Effect.fnUntraced(function* (tls: Tls, key: string) {
  const read = (role: keyof FileSet, file: string) => {
    const loaded = tls[loadedTexts]?.[role]
    return loaded === undefined ? readNamed(file, `${key}.tls.${role}`) : Effect.succeed(plainLines(loaded))
  }
  return {
    rejectUnauthorized: tls.verify,
    ...(tls.ca === undefined ? {} : { ca: yield* read("ca", tls.ca) }),
    ...(tls.cert === undefined ? {} : { cert: yield* read("cert", tls.cert) }),
    ...(tls.key === undefined ? {} : { key: Redacted.make(yield* read("key", tls.key)) })
  }
})

/** `loadConfig` has looked at these files; a configuration that was made in code names them here first. */
export const readNamed = (file: string, key: string) =>
  readArmoured(file).pipe(
    Effect.mapError((detail) => new AgentFailed({ key, detail: `${file} ${detail}` })),
    Effect.provide(NodeFileSystem.layer)
  )
