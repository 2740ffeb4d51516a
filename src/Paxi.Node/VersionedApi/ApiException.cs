using Microsoft.AspNetCore.Http;
using Paxi.Actors.Security;

namespace Paxi.Node.VersionedApi;

/// <summary>Ends a request with an error status.</summary>
internal sealed class ApiException(int status, string detail) : Exception(detail)
{
    public const string Stopping = "the replica is stopping; use another one";

    public int Status => status;

    /// <summary>Set if the caller lacks a permission.</summary>
    public Denial? Denial { get; private init; }

    public static ApiException Invalid(string detail) => new(StatusCodes.Status400BadRequest, detail);

    public static ApiException Denied(Denial denial) =>
        new(StatusCodes.Status403Forbidden, "a permission is missing") { Denial = denial };

    public static ApiException LockLost() =>
        new(StatusCodes.Status410Gone, "the lock has expired or was released; acquire it again");
}
