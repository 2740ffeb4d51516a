using System.Text;

namespace Paxi.Actors.Store;

/// <summary>Converts the text that callers pass as values.</summary>
internal static class CommandValues
{
    /// <summary>Lets the arguments <c>null</c> and <c>default</c> select bytes instead of being ambiguous.</summary>
    public const int TextPriority = -1;

    public static byte[] Of(string value)
    {
        ArgumentNullException.ThrowIfNull(value);
        return Encoding.UTF8.GetBytes(value);
    }
}
