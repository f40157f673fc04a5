import { execFileSync } from "node:child_process"

/** Writes a CA to `path`.pem and its key to `path`.key, with these further options of `openssl req`. Returns the file. */
export const tenantCa = (path, options = "", curve = "P-256") => {
  const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:${curve} -nodes -days 365 -subj /CN=${path.split("/").at(-1)} -keyout ${path}.key -out ${path}.pem ${options}`
  execFileSync("openssl", words.trim().split(" "), { stdio: "pipe" })
  return `${path}.pem`
}
