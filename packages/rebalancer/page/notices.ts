/** The licences of the third-party packages whose code a build has really taken. */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

import type { Plugin } from "rolldown"

/** The file in `dist` that has the notices. */
export const noticesFile = "THIRD-PARTY-NOTICES.txt"

/** Collects packages over several builds. */
export interface Notices {
  /** Records the package of every module that a build emits. */
  readonly plugin: Plugin
  /** Records the package of a file that is copied instead of bundled. */
  readonly include: (file: string) => void
  /** The licence and notice files of all recorded packages. Throws if a package has none. */
  readonly text: () => string
}

/** Starts an empty collection. */
export const makeNotices = (): Notices => {
  const filesByFolder = new Map<string, Set<string>>()
  const include = (file: string) => {
    const [folder] = /^.*node_modules[/\\](@[^/\\]+[/\\])?[^/\\]+/.exec(file) ?? []
    if (folder !== undefined) filesByFolder.set(folder, (filesByFolder.get(folder) ?? new Set<string>()).add(file))
  }
  return {
    plugin: {
      name: "record the bundled packages",
      generateBundle(_, bundle) {
        for (const file of Object.values(bundle)) if (file.type === "chunk") file.moduleIds.forEach(include)
      }
    },
    include,
    text: () => [...new Set([...filesByFolder].map(([folder, files]) => noticeOf(folder, files)))].toSorted().join("\n")
  }
}

/** One entry of the notices, under its heading. */
export const notice = (heading: string, text: string): string =>
  `${"=".repeat(80)}\n${heading}\n${"=".repeat(80)}\n\n${text.trim()}\n`

/** The distinct copyright comments with which the files begin. */
const headersOf = (files: Iterable<string>): string => {
  const headers = [...files].flatMap(
    (file) => /^\/\/ Copyright.*\n(?:\/\/.*\n)*/.exec(readFileSync(file, "utf8")) ?? []
  )
  return [...new Set(headers)]
    .toSorted()
    .join("\n")
    .replaceAll(/^\/\/ ?/gm, "")
}

const noticeOf = (folder: string, bundled: Iterable<string>): string => {
  const texts = (name: RegExp) =>
    readdirSync(folder)
      .filter((file) => name.test(file))
      .toSorted()
      .map((file) => readFileSync(join(folder, file), "utf8"))
      .join("\n")
  const files = texts(/^(licen[cs]e|copying|(third.party.)?notice)/i)
  // Some packages have their licence only at the end of their README, or at the top of each source.
  const text =
    files === "" ? (/^#+ licen[cs]e\s[^]*copyright[^]*/im.exec(texts(/^readme/i))?.[0] ?? headersOf(bundled)) : files
  if (text === "") throw new Error(`${folder} is bundled, but has no licence text to pass on`)
  const manifest: unknown = JSON.parse(texts(/^package\.json$/))
  const field = (key: string) => String(Reflect.get(Object(manifest), key))
  return notice(`${field("name")} ${field("version")}`, text)
}
