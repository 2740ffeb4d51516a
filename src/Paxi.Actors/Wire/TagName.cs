namespace Paxi.Actors.Wire;

/// <summary>A wire tag and its message type. Replicas exchange these to detect conflicting registrations.</summary>
/// <param name="Name">The name of the message's type, without its namespace.</param>
internal readonly record struct TagName(byte Tag, string Name)
{
    private const int MinBytes = 2;

    public static void Write(IReadOnlyList<TagName> names, WireWriter writer)
    {
        writer.VarInt(names.Count);
        foreach (var (tag, name) in names)
        {
            writer.Byte(tag);
            writer.Text(name);
        }
    }

    public static TagName[] Read(ref WireReader reader)
    {
        var names = new TagName[reader.Count(MinBytes)];
        for (var index = 0; index < names.Length; index++)
        {
            names[index] = new TagName(reader.Byte(), reader.Text());
        }

        return names;
    }
}
