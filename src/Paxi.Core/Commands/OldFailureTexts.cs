using Paxi.Actors.Clients;

namespace Paxi.Core.Commands;

/// <summary>
/// Classifies a reply that was created without a <see cref="FailureKind"/>, for example by a fake client that was
/// written for release 0.4.0 or earlier. These are the texts on which those releases acted.
/// </summary>
internal static class OldFailureTexts
{
    public static FailureKind KindOf(string error) =>
        Starts(error, "timed out") ? FailureKind.TimedOut
        : Starts(error, "cancelled") ? FailureKind.Cancelled
        : Starts(error, "the client stopped") ? FailureKind.ClientStopped
        : Starts(error, "overloaded") ? FailureKind.Overloaded
        : Starts(error, "no session") || Starts(error, "no replica holds the watch") ? FailureKind.Unavailable
        : Starts(error, "denied") ? FailureKind.PermissionDenied
        : Starts(error, "refused: the store is full") ? FailureKind.StoreFull
        : Starts(error, "refused") ? FailureKind.FailedPrecondition
        : Starts(error, "invalid") ? FailureKind.Invalid
        : FailureKind.Other;

    private static bool Starts(string text, string marker) => text.StartsWith(marker, StringComparison.Ordinal);
}
