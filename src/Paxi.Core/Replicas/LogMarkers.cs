namespace Paxi.Actors.Replicas;

/// <summary>
/// The words by which log filters recognize warnings of the transport, because Akka passes them on as text. They become
/// parts of regular expressions, so they must have no brackets or quantifiers.
/// </summary>
internal static class LogMarkers
{
    /// <summary>Follows the address of a port that serves another protocol.</summary>
    public const string OtherProtocol = "answers, but not as Akka.Remote";

    /// <summary>These enclose the host that has sent an invalid frame.</summary>
    public const string BeforeInvalidSender = "refused what", AfterInvalidSender = "sent to the port";
}
