/** `coterie join --tls`: a directory for the new machine, like that of its model. */
import { basename, dirname, isAbsolute, join, normalize, relative } from "node:path"

import { Effect, Option } from "effect"
import { type Document, isPair, visit } from "yaml"

import { readBounded } from "../../config/files/readBounded.ts"
import { readCa, readCertificates } from "./cert/issue.ts"
import { holderOf, hostsOf } from "./cert/x509.ts"
import { hostIn, usage } from "./checkInput.ts"
import type { JoinFlags } from "./flags.ts"
import { machineFiles, startLines } from "./machineDirectory.ts"
import { configFile, homeOf, tlsFilesIn } from "./machinePaths.ts"
import { type NewFile, writeAll } from "./writeAll.ts"

const fileBytesMax = 16 * 1024 * 1024

/**
 * Writes the directory, and returns the path of the configuration and what to print. `others` are the ids of the other
 * machines.
 */
export const joinWithTls = Effect.fnUntraced(function* (
  { folder, host, id, like }: JoinFlags,
  document: Document,
  others: ReadonlyArray<string>,
  schema: NewFile
) {
  const model = Option.getOrElse(like, () => "")
  const machine = { id, host: yield* hostIn(Option.getOrElse(host, () => "")) }
  if (!/^\w[\w.-]*$/.test(id))
    return yield* usage(`${id} cannot be the name of a directory; use letters, digits and ._-`)
  const modelHome = dirname(String(document.getIn(["backend", "tls", "cert"])))
  const issued = Object.entries(tlsFilesIn(modelHome))
  if (issued.some(([role, path]) => document.getIn(["backend", "tls", role]) !== path))
    return yield* usage(
      `--tls needs ca.pem, node.pem and node.key of one directory in backend.tls of ${model}; leave it out, and run coterie cert node`
    )
  const ca = yield* readCa(folder)
  const named = moveFiles(document, modelHome, homeOf(folder, machine)).filter((name) =>
    issued.every(([, path]) => basename(path) !== name)
  )
  const elsewhere = named.filter((name) => isAbsolute(name) || /^\.\.\/|\{/.test(name))
  const copies = yield* Effect.forEach(
    named.filter((name) => !elsewhere.includes(name)),
    (path) => {
      const source = join(dirname(model), path)
      return Effect.mapBoth(readBounded(source, fileBytesMax), {
        onSuccess: (text) => ({ path, text, isSecret: true }),
        onFailure: (why) => usage(`${source} ${why}; fetch it from a machine`)
      })
    }
  )
  const aliases = yield* sharedNames(others.map((other) => tlsFilesIn(join(folder, other)).cert))
  const config = { path: configFile, text: document.toString(), isSecret: true }
  yield* writeAll(yield* machineFiles(folder, ca, { ...machine, aliases }, [config, schema, ...copies]))
  return {
    file: join(folder, id, configFile),
    lines: [
      `wrote the directory ${join(folder, id)}`,
      ...elsewhere.map((name) => `The machine also needs ${name}.`),
      "Start the agent. The others add it by themselves:",
      ...startLines(folder, machine)
    ]
  }
})

/**
 * Points the document at its new directory, and returns the files that it names. Only these are copied, because the
 * CA's key may lie beside them.
 */
const moveFiles = (document: Document, from: string, to: string): ReadonlyArray<string> => {
  const names = new Set<string>()
  visit(document, {
    Scalar: (place, node, parents) => {
      if (place === "key" || typeof node.value !== "string") return
      const [, flag = "", path = ""] = /^(-[\w-]+=)?(.*)$/s.exec(node.value) ?? []
      const parent = parents.at(-1)
      const key = isPair(parent) ? String(parent.key) : ""
      const isFile = /_file$|^(ca|cert|key)$/.test(key)
      if (path.startsWith(`${from}/`)) {
        node.value = flag + join(to, relative(from, path))
        if (isFile || flag !== "") names.add(relative(from, path))
      } else if (isFile || (flag !== "" && isAbsolute(path))) names.add(normalize(path))
    }
  })
  return [...names]
}

/** A name in the certificates of several machines is one under which clients reach them all. */
const sharedNames = Effect.fnUntraced(function* (paths: ReadonlyArray<string>) {
  const names = yield* Effect.forEach(paths, (path) =>
    Effect.match(readCertificates(path), {
      onSuccess: ([leaf]) => hostsOf(holderOf(leaf)),
      onFailure: () => []
    })
  )
  return names.flat().filter((name, index, all) => all.indexOf(name) < index)
})
