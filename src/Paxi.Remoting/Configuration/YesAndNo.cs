using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Rewrites HOCON's <c>yes</c> and <c>no</c> as <c>on</c> and <c>off</c>, because Akka's parser does not read them as
/// booleans.
/// </summary>
internal static class YesAndNo
{
    public static void Translate(Config file)
    {
        if (file.IsEmpty)
        {
            return;
        }

        Translate(file.Root, "");
    }

    private static void Translate(HoconValue section, string prefix)
    {
        var items = section.GetObject().Items;
        foreach (var (key, value) in items.ToArray())
        {
            if (value.IsObject())
            {
                Translate(value, $"{prefix}{key}.");
            }
            else if (value.IsString() && value.GetString() is "yes" or "no" && IsSwitch(prefix + key))
            {
                items[key] = new HoconValue();
                items[key].AppendValue(new HoconLiteral { Value = value.GetString() == "yes" ? "on" : "off" });
            }
        }
    }

    private static bool IsSwitch(string path)
    {
        // The defaults of Akka's modules are not loaded yet, and none of their settings means these words as text.
        if (path.StartsWith("akka.", StringComparison.Ordinal))
        {
            return true;
        }

        // Other settings of Paxi, such as the name of a directory, keep their text.
        HoconValue? standard = Reference.Whole.Root;
        foreach (var key in path.Split('.'))
        {
            standard = standard?.GetObject()?.Items.GetValueOrDefault(key);
        }

        return standard is not null && standard.IsString() && standard.GetString() is "on" or "off";
    }
}
