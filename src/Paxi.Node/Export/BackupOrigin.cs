using System.Text.Json;

namespace Paxi.Node.Export;

/// <summary>
/// The metadata that a backup of <c>wpaxos</c> saves besides its keys. A restore needs it to continue above the old
/// cluster's floors, the lower bounds of new revisions and fencing tokens (see ClockFloor.cs). It is in the last line,
/// because erasing deleted keys during the backup may raise the floors.
/// </summary>
/// <param name="Time">When the backup ended, in microseconds since 1970.</param>
/// <param name="Revision">The highest revision of a saved key, or the revision floor if that is higher.</param>
/// <param name="Fence">The floor of fencing tokens. The saved locks may have higher tokens.</param>
/// <param name="Placement">As the REST API shows it; null if it is not known.</param>
/// <param name="Cluster">The ID of the cluster; null if it is not known.</param>
internal sealed record BackupOrigin(long Time, long Revision, long Fence, JsonElement? Placement, string? Cluster)
{
    public const int Format = 1;

    public void Write(Utf8JsonWriter json)
    {
        json.WriteStartObject("origin");
        json.WriteNumber("format", Format);
        json.WriteNumber("time", Time);
        json.WriteNumber("revision", Revision);
        json.WriteNumber("fence", Fence);
        if (Cluster is not null)
        {
            json.WriteString("cluster", Cluster);
        }

        if (Placement is { } placement)
        {
            json.WritePropertyName("placement");
            placement.WriteTo(json);
        }

        json.WriteEndObject();
    }
}
