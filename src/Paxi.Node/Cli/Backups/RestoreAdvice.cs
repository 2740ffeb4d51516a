using Paxi.Actors.Clients;

namespace Paxi.Node.Cli;

/// <summary>Says how to continue a restore that has stopped.</summary>
internal static class RestoreAdvice
{
    /// <summary>The error of a restore that may have written keys, followed by the next step.</summary>
    public static string After(Reply reply) => reply.FailureKind == FailureKind.PermissionDenied
        ? $"{reply.Error}; grant that permission, and then run it again with --overwrite"
        : $"{reply.Error}; run it again with --overwrite";
}
