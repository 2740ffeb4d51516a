using System.Globalization;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Histories;

/// <summary>An element of EDN, the data notation of Clojure.</summary>
internal abstract record EdnValue
{
    /// <summary>The start of its text, on one line, for an error message.</summary>
    public string Excerpt()
    {
        const int shown = 60;
        var text = ToString();
        return Operation.Visible(text.Length <= shown ? text : $"{TextCut.Head(text, shown)}…");
    }
}

/// <summary>A number, keyword, symbol, character, string, Boolean or <c>nil</c>.</summary>
/// <param name="Text">Its spelling. A string has its quotes, so that it differs from every other kind.</param>
internal sealed record EdnAtom(string Text) : EdnValue
{
    public static readonly EdnAtom Nil = new("nil");

    /// <summary>Its value, or null unless it is an integer of 64 bits.</summary>
    public long? Integer => long.TryParse(
        Text.AsSpan().TrimEnd('N'), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
        ? number
        : null;

    public override string ToString() => Text;
}

/// <summary>A vector or a list, which Clojure compares as equal.</summary>
internal sealed record EdnSequence(IReadOnlyList<EdnValue> Items) : EdnValue
{
    public override string ToString() => $"[{string.Join(' ', Items)}]";
}

internal sealed record EdnSet(IReadOnlyList<EdnValue> Items) : EdnValue
{
    public override string ToString() => $"#{{{string.Join(' ', Items)}}}";
}

/// <param name="Items">Keys and values in turn.</param>
internal sealed record EdnMap(IReadOnlyList<EdnValue> Items) : EdnValue
{
    /// <summary>The value of a keyword such as <c>:type</c>, or <c>nil</c> if the map lacks it.</summary>
    public EdnValue this[string keyword]
    {
        get
        {
            for (var index = 0; index < Items.Count; index += 2)
            {
                if (Items[index] is EdnAtom key && key.Text == keyword)
                {
                    return Items[index + 1];
                }
            }

            return EdnAtom.Nil;
        }
    }

    public override string ToString() => $"{{{string.Join(' ', Items)}}}";
}
