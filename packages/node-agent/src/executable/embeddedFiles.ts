/**
 * Shows the files that the single executable contains in `embeddedFolder`, without writing them to a disk. So the
 * executable runs the same files as the installed program, and loads them on demand as that does.
 */
import fs from "node:fs"
import { isBuiltin, registerHooks } from "node:module"
import { getAsset, getAssetKeys, getRawAsset } from "node:sea"

import { embeddedFolder } from "../cli/process/nodeCommand.ts"

const folderUrl = `file://${embeddedFolder}`
const names = new Set(getAssetKeys())

/** The name of the embedded file at this path or URL, if there is one. */
const nameAt = (place: unknown): string | undefined => {
  const path = place instanceof URL ? place.pathname : place
  if (typeof path !== "string" || !path.startsWith(embeddedFolder)) return undefined
  const name = path.slice(embeddedFolder.length)
  return names.has(name) ? name : undefined
}

/** A copy: the executable's own bytes are read-only. */
const bytesOf = (name: string): Buffer => Buffer.from(getAsset(name))

export const textOf = (name: string): string => Buffer.from(getRawAsset(name)).toString()

/** The URL of an embedded module. No other is found, so a `node_modules` on the host or in NODE_PATH has no effect. */
const resolveModule = (specifier: string, parentUrl = folderUrl): string => {
  // A new thread has no hooks, so its URL carries its source.
  if (specifier === "@coterie/rebalancer/internal/plannerWorker")
    return `data:text/javascript,${encodeURIComponent(textOf("plannerWorker.js"))}`
  const url = new URL(specifier, parentUrl)
  if (nameAt(url) !== undefined) return url.href
  const message = `the executable contains no module ${specifier}`
  throw Object.assign(new Error(message), { code: "MODULE_NOT_FOUND" })
}

/** Makes `owner[key]` answer for embedded files. Other calls go to the original function. */
const answer = <Owner extends object>(
  owner: Owner,
  key: keyof Owner & string,
  forEmbedded: (name: string) => unknown
): void => {
  const original: unknown = owner[key]
  if (typeof original !== "function") return
  Reflect.set(owner, key, (...values: ReadonlyArray<unknown>): unknown => {
    const name = nameAt(values[0])
    const result: unknown = name === undefined ? Reflect.apply(original, owner, values) : forEmbedded(name)
    return result
  })
}

/**
 * Lets this thread import the embedded files, and read them with those functions of `fs` that the program and PGlite
 * use for it.
 */
export const mountEmbeddedFiles = (): void => {
  registerHooks({
    resolve: (specifier, context, next) =>
      isBuiltin(specifier)
        ? next(specifier, context)
        : { url: resolveModule(specifier, context.parentURL), shortCircuit: true },
    load: (url, context, next) => {
      if (!url.startsWith(folderUrl)) return next(url, context)
      const format = url.endsWith(".json") ? "json" : "module"
      return { format, source: textOf(url.slice(folderUrl.length)), shortCircuit: true }
    }
  })
  answer(fs, "existsSync", () => true)
  answer(fs, "statSync", (name) => ({ size: getRawAsset(name).byteLength }))
  answer(fs, "readFileSync", bytesOf)
  answer(fs, "createReadStream", (name) => process.getBuiltinModule("node:stream").Readable.from(bytesOf(name)))
  answer(fs.promises, "readFile", (name) => Promise.resolve(bytesOf(name)))
}
