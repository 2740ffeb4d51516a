namespace Paxi.Actors.Replicas;

/// <summary>Names of the kernel's own roles.</summary>
public static class KernelRoles
{
    /// <summary>Group commit: <c>JournalActor</c>.</summary>
    public const string Journal = "journal";

    /// <summary>Client requests in, replies out: <c>GatewayActor</c>.</summary>
    public const string Gateway = "gateway";

    /// <summary>Who votes, and how that changes.</summary>
    public const string Epochs = "epochs";

    /// <summary>Versions and hashes of a state machine of the user's; there is none with the key-value store.</summary>
    public const string Machine = "machine";

    /// <summary>Heartbeats and suspicion, for protocols that elect; such a protocol lists it among its roles.</summary>
    public const string Detector = "detector";
}
