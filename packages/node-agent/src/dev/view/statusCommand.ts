/** The command that asks the demo for its status from another terminal. */
import { basename } from "node:path"

import { shellLine } from "@coterie/election/rules"

import { embeddedFolder } from "../../cli/process/nodeCommand.ts"

/** A line for a shell. The demo's own port passes the request on to a node that is well. */
export const statusCommand = (origin: string): string => shellLine([...program(), "status", "--endpoint", origin])

/** After `npm run dev` or `npx coterie dev`, the other terminal has no `coterie` on its path. */
const program = (): ReadonlyArray<string> => {
  const { argv, argv0, execArgv, execPath } = process
  const script = argv[1] ?? ""
  if (script.startsWith(embeddedFolder)) return [argv0 === "coterie" ? argv0 : execPath]
  const isInstalled = basename(script) === "coterie" && !script.includes("node_modules")
  return isInstalled ? ["coterie"] : [execPath, ...execArgv.filter((flag) => flag.startsWith("--conditions=")), script]
}
