/** The agent's side of `localToken.ts`. */
import { constants } from "node:fs"
import { lstat, readFile, rm, writeFile } from "node:fs/promises"
import { join } from "node:path"

import { Effect, Semaphore } from "effect"

import { newToken } from "../../config/files/apiTokens.ts"
import { describeFileError, openStateFolder } from "../../config/files/stateFolder.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { secretFileName } from "./localToken.ts"

/** Each start has a new secret, so a copy of the state directory opens nothing later. */
export const openLocalSecret = Effect.fnUntraced(function* (config: RuntimeConfig) {
  const file = join(yield* openStateFolder(config), secretFileName)
  const secret = newToken()
  const lock = yield* Semaphore.make(1)
  const store = Effect.tryPromise({ try: () => keep(file, secret), catch: describeFileError }).pipe(lock.withPermits(1))
  // The agent is needed most when its disk fails, and other tokens still work.
  yield* store.pipe(
    Effect.catch((why) =>
      Effect.logWarning(`cannot write ${file}: ${why}; until then, commands on this machine need --token-file`)
    )
  )
  // `repair` writes the file again if it is gone or has changed.
  return { file, secret, repair: Effect.ignore(store) }
})

export type LocalSecret = Effect.Success<ReturnType<typeof openLocalSecret>>

const keep = async (file: string, secret: string): Promise<void> => {
  const found = await lstat(file).catch(() => undefined)
  const isPrivate =
    found?.isFile() === true && found.uid === process.geteuid?.() && (found.mode & 0o777) === 0o600 && found.nlink === 1
  if (!isPrivate || found.size !== secret.length) {
    await rm(file, { force: true })
    await writeFile(file, secret, { flag: "wx", mode: 0o600 })
  } else if ((await readFile(file, "utf8")) !== secret)
    // Overwriting in place also works on a full disk.
    await writeFile(file, secret, { flag: constants.O_WRONLY | constants.O_NOFOLLOW })
}
