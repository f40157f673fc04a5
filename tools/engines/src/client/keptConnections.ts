/** A client's connections: one for each server, kept until a request fails on it. */

/** Gives a function that runs a request on the server's connection. */
export const keptConnections = <Server, Connection>(
  open: (server: Server) => Promise<Connection>,
  close: (connection: Connection) => void
) => {
  const kept = new Map<Server, Promise<Connection>>()
  return async <Reply>(server: Server, use: (connection: Connection) => Promise<Reply>): Promise<Reply> => {
    const connection = kept.get(server) ?? open(server)
    kept.set(server, connection)
    try {
      return await use(await connection)
    } catch (error) {
      if (kept.get(server) === connection) {
        kept.delete(server)
        // Other requests may still be waiting on it.
        setTimeout(() => void connection.then(close, () => undefined), 3000)
      }
      throw error
    }
  }
}
