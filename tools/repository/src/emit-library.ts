/** Writes the JavaScript of the package in the current folder to its `dist`. */
import { basename, resolve } from "node:path"

import { emitLibrary } from "./emitLibrary.ts"

await emitLibrary(`packages/${basename(process.cwd())}`, resolve("dist"))
