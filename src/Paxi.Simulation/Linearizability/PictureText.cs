using System.Globalization;
using System.Text;
using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Linearizability;

/// <summary>Escapes untrusted text for HTML and SVG, and estimates its width.</summary>
internal static class PictureText
{
    private const double NarrowPixels = 6.3;
    private const double WidePixels = 12.5;

    /// <summary>Escapes markup, and writes invisible characters other than line breaks as their numbers.</summary>
    public static string Escape(string text)
    {
        var escaped = new StringBuilder(text.Length);
        foreach (char character in Visible(text))
        {
            escaped.Append(character switch
            {
                '<' => "&lt;",
                '>' => "&gt;",
                '&' => "&amp;",
                '"' => "&quot;",
                _ => character.ToString(),
            });
        }

        return escaped.ToString();
    }

    /// <summary>Writes invisible characters and unpaired surrogates as their numbers. Line breaks are kept.</summary>
    public static string Visible(string text)
    {
        var visible = new StringBuilder(text.Length);
        for (int index = 0; index < text.Length; index++)
        {
            char character = text[index];
            bool paired = char.IsHighSurrogate(character) && index + 1 < text.Length
                && char.IsLowSurrogate(text[index + 1]);
            if (paired)
            {
                visible.Append(character).Append(text[++index]);
            }
            else if (char.IsSurrogate(character) || (Operation.IsHidden(character) && character != '\n'))
            {
                visible.Append(CultureInfo.InvariantCulture, $"\\u{(int)character:x4}");
            }
            else
            {
                visible.Append(character);
            }
        }

        return visible.ToString();
    }

    /// <summary>About how many pixels the text takes at the size of the bars' labels.</summary>
    public static double Width(string text)
    {
        double width = 0;
        foreach (Rune rune in text.EnumerateRunes())
        {
            width += WidthOf(rune);
        }

        return width;
    }

    /// <summary>East Asian characters and emoji are double width. Punctuation and arrows are not.</summary>
    private static double WidthOf(Rune rune) =>
        rune.Value is < 0x1100 or (>= 0x2000 and < 0x2B00) ? NarrowPixels : WidePixels;

    /// <summary>
    /// Truncates the text with an ellipsis so that it fits. The result is empty if not even three characters fit.
    /// </summary>
    public static string Fit(string text, double pixels)
    {
        if (Width(text) <= pixels)
        {
            return text;
        }

        var kept = new StringBuilder();
        double width = NarrowPixels;
        int runes = 0;
        foreach (Rune rune in text.EnumerateRunes())
        {
            width += WidthOf(rune);
            if (width > pixels)
            {
                break;
            }

            kept.Append(rune.ToString());
            runes++;
        }

        return runes < 3 ? "" : kept.Append('…').ToString();
    }
}
