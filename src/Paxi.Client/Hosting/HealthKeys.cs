namespace Paxi.Client.Hosting;

/// <summary>The keys and values of a replica's status that clients read. They are part of the wire format.</summary>
internal static class HealthKeys
{
    public const string Differs = "differs";
    public const string Unavailable = "unavailable";
    public const string RefusedBy = "writes_refused_by";
    public const string MaximumSize = "maximum size";
}
