using System.Text.Json;

namespace Paxi.Node.Export;

/// <summary>
/// The quota and retention of a cluster, as a field of a backup's last line. They are set by commands, so no
/// configuration file has them. Sizes are in bytes, and null means not set or not known.
/// </summary>
internal sealed record BackupLimits(long? Quota, long? HistoryBytes, long? MaxVersions, long? MaxOldVersionBytes)
{
    public const int Format = 1;

    public const string Field = "limits";
    public const string QuotaField = "quota_bytes";
    public const string HistoryField = "history_bytes";
    public const string VersionsField = "max_versions";
    public const string OldVersionsField = "max_old_version_bytes";

    public void Write(Utf8JsonWriter json)
    {
        json.WriteStartObject(Field);
        json.WriteNumber("format", Format);
        WriteIfSet(QuotaField, Quota);
        WriteIfSet(HistoryField, HistoryBytes);
        WriteIfSet(VersionsField, MaxVersions);
        WriteIfSet(OldVersionsField, MaxOldVersionBytes);
        json.WriteEndObject();

        void WriteIfSet(string name, long? value)
        {
            if (value is { } number)
            {
                json.WriteNumber(name, number);
            }
        }
    }
}
