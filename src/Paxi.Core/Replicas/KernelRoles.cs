namespace Paxi.Actors.Replicas;

/// <summary>Names of the kernel's own roles.</summary>
public static class KernelRoles
{
    /// <summary>The role that writes to the journal with group commit: <c>JournalActor</c>.</summary>
    public const string Journal = "journal";

    /// <summary>The role that receives client requests and sends the replies: <c>GatewayActor</c>.</summary>
    public const string Gateway = "gateway";

    /// <summary>Membership: the current voters, and changes to them.</summary>
    public const string Epochs = "epochs";

    /// <summary>
    /// Compares the versions and hashes of a custom state machine. The key-value store does not use it.
    /// </summary>
    public const string Machine = "machine";

    /// <summary>The failure detector. A protocol that elects a leader lists it among its roles.</summary>
    public const string Detector = "detector";
}
